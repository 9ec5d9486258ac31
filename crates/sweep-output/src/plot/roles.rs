//! Decides what each varied field of a sweep becomes in its plot: the horizontal axis, the curves or the panels.

use std::collections::BTreeSet;

use anachron_report::{Style, text};
use anachron_scenario::did_you_mean;
use anachron_vocabulary::Diagnostic;

use super::PlotStyle;
use crate::Error;
use crate::header::{Case, Header, last_segment};

/// The names by which options refer to [`Dimension::Variant`].
pub(super) const VARIANT_NAMES: [&str; 2] = ["variant", "strategy"];

/// The number of varied fields above which a plot has a dot for each row, unless the user assigns a role.
const MAX_AUTOMATIC_FIELDS: usize = 2;

/// Something in which the rows of a sweep can differ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Dimension<'a> {
    Variant,
    /// The field at this path.
    Field(&'a str),
}

impl<'a> Dimension<'a> {
    /// Returns the variant and every field, even if it has only one value.
    pub(super) fn all(header: &'a Header) -> impl Iterator<Item = Self> {
        [Self::Variant].into_iter().chain(Self::fields(header))
    }

    /// Returns every field, even if it has only one value.
    pub(super) fn fields(header: &'a Header) -> impl Iterator<Item = Self> {
        header.parameters().map(Self::Field)
    }

    /// Finds a field by its path or by the last segment of that, or else the variant.
    fn named(header: &'a Header, name: &str) -> Result<Self, Error> {
        let mut paths: Vec<&str> = header.parameters().filter(|path| *path == name).collect();
        if paths.is_empty() {
            paths.extend(header.parameters().filter(|path| last_segment(path) == name));
        }

        let message = match paths[..] {
            [path] => return Ok(Self::Field(path)),
            [] if VARIANT_NAMES.contains(&name) => return Ok(Self::Variant),
            [] => {
                let known: Vec<String> = header.parameters().chain(["variant"]).map(str::to_owned).collect();
                Diagnostic::new(format!("the sweep does not vary `{name}`"))
                    .with_hints(did_you_mean(name, &known))
                    .with_hint(format!("a plot can use `{}`", known.join("`, `")))
            }
            _ => Diagnostic::new(format!("several varied fields are called `{name}`"))
                .with_hint(format!("use `{}`", paths.join("` or `"))),
        };
        Err(invalid(&message))
    }

    pub(super) fn is_same(self, case: &Case, other: &Case) -> bool {
        match self {
            Self::Variant => case.variant == other.variant,
            Self::Field(path) => case.parameters[path] == other.parameters[path],
        }
    }

    pub(super) fn is_varied(self, header: &Header) -> bool {
        header.cases.iter().any(|case| !self.is_same(case, &header.cases[0]))
    }

    /// Returns whether all the values are numbers, or all are durations.
    pub(super) fn is_numeric(self, header: &Header) -> bool {
        matches!(self, Self::Field(path) if header.parameter_number(path, &header.cases[0].parameters[path]).is_some())
    }

    /// Returns a text that is equal for the rows that agree in this dimension.
    pub(super) fn key(self, case: &Case) -> String {
        match self {
            Self::Variant => case.variant.clone(),
            Self::Field(path) => case.parameters[path].to_string(),
        }
    }

    /// Returns a row for each value: ascending if they are numbers, and otherwise as given.
    pub(super) fn positions(self, header: &Header) -> Vec<&Case> {
        let mut seen = BTreeSet::new();
        let number = |case: &Case| match self {
            Self::Variant => 0.0,
            Self::Field(path) => {
                header.parameter_number(path, &case.parameters[path]).map_or(0.0, |number| number.value)
            }
        };
        let distinct = header.cases.iter().filter(|case| seen.insert(self.key(case)));
        let mut cases: Vec<(f64, &Case)> = distinct.map(|case| (number(case), case)).collect();
        anachron_sorted::by(&mut cases, |a, b| a.0.total_cmp(&b.0));
        cases.into_iter().map(|(_, case)| case).collect()
    }
}

/// The role of each dimension that has several values.
#[derive(Default)]
pub(super) struct Roles<'a> {
    /// The horizontal axis. Without one, each row is a dot.
    pub axis: Option<Dimension<'a>>,
    /// The dimensions whose combinations are the curves of a panel, or the lines of a heatmap.
    pub curves: Vec<Dimension<'a>>,
    /// The dimensions whose combinations each get a panel for each metric.
    pub panels: Vec<Dimension<'a>>,
    pub is_heatmap: bool,
}

impl<'a> Roles<'a> {
    /// Applies the roles that a style names, and chooses the others.
    pub(super) fn new(header: &'a Header, style: &PlotStyle) -> Result<Self, Error> {
        let mut roles = Self::named(header, style)?;
        let mut free: Vec<Dimension<'a>> = Dimension::all(header)
            .filter(|dimension| dimension.is_varied(header) && !roles.assigned().contains(dimension))
            .collect();

        if roles.axis.is_none() {
            roles.axis = roles.default_axis(header, &free, style);
            free.retain(|dimension| Some(*dimension) != roles.axis);
        }
        if roles.is_heatmap {
            roles.complete_heatmap(free)?;
        } else {
            roles.curves.extend(free);
        }
        roles.curves.retain(|dimension| dimension.is_varied(header) || roles.is_heatmap);
        roles.panels.retain(|dimension| dimension.is_varied(header));
        Ok(roles)
    }

    /// Returns only the roles that a style names.
    fn named(header: &'a Header, style: &PlotStyle) -> Result<Self, Error> {
        let mut roles = Self { is_heatmap: style.heatmap, ..Self::default() };
        roles.axis = style.x_axis.as_ref().map(|name| Dimension::named(header, name)).transpose()?;
        for name in &style.curves {
            roles.curves.push(roles.unassigned(header, name)?);
        }
        for name in &style.panels {
            roles.panels.push(roles.unassigned(header, name)?);
        }
        Ok(roles)
    }

    fn unassigned(&self, header: &'a Header, name: &str) -> Result<Dimension<'a>, Error> {
        let dimension = Dimension::named(header, name)?;
        if self.assigned().contains(&dimension) {
            return Err(invalid(
                &Diagnostic::new(format!("`{name}` has two roles in the plot"))
                    .with_hint("make it only one of the axis, the curves and the panels"),
            ));
        }
        Ok(dimension)
    }

    fn assigned(&self) -> Vec<Dimension<'a>> {
        [self.axis.as_slice(), &self.curves, &self.panels].concat()
    }

    /// Returns the dimensions in which the rows of one panel differ.
    pub(super) fn within_panel(&self, header: &'a Header) -> Vec<Dimension<'a>> {
        Dimension::all(header)
            .filter(|dimension| dimension.is_varied(header) && !self.panels.contains(dimension))
            .collect()
    }

    /// Chooses the axis among the dimensions that have no role.
    fn default_axis(
        &self,
        header: &Header,
        free: &[Dimension<'a>],
        style: &PlotStyle,
    ) -> Option<Dimension<'a>> {
        let fields: Vec<Dimension<'a>> =
            free.iter().copied().filter(|other| *other != Dimension::Variant).collect();
        if fields.is_empty() {
            let needs_axis = self.is_heatmap || !self.curves.is_empty();
            return if needs_axis { free.first().copied() } else { None };
        }
        if self.is_heatmap || style.versus.is_some() {
            return Some(fields[0]);
        }
        if fields.len() > MAX_AUTOMATIC_FIELDS && self.assigned().is_empty() {
            return None;
        }

        // The field with the most numbers gives the longest lines. Among equals, the first one wins.
        fields.into_iter().rev().max_by_key(|field| (field.is_numeric(header), field.positions(header).len()))
    }

    /// Gives a heatmap its vertical axis, which is a field if possible. All other dimensions become panels.
    fn complete_heatmap(&mut self, mut free: Vec<Dimension<'a>>) -> Result<(), Error> {
        if self.curves.is_empty() && !free.is_empty() {
            let first_field = free.iter().position(|dimension| *dimension != Dimension::Variant);
            self.curves.push(free.remove(first_field.unwrap_or(0)));
        }
        self.panels.extend(free);

        if self.axis.is_none() || self.curves.len() != 1 {
            return Err(invalid(
                &Diagnostic::new("a heatmap needs one varied field for each of its two axes")
                    .with_hint("vary two fields, and make any others the panels"),
            ));
        }
        Ok(())
    }
}

/// Returns an error whose message may quote a file.
fn invalid(problem: &Diagnostic) -> Error {
    Error::Syntax(problem.map(|part| text::sanitize(part, Style::default())))
}

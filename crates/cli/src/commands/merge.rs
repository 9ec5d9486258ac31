//! `anachron merge`: the files of several sweeps as one.

use std::path::{Path, PathBuf};

use anachron_report::number::count;

use super::paragraph;
use super::sweep::file::{Earlier, Merged, Places};
use super::sweep::plot::Picture;
use super::sweep::{Row, table};
use crate::args::MergeArgs;
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::target::{Outputs, shown};

/// Puts the parts together, and sums up.
pub(crate) fn merge(args: &MergeArgs, output: &mut Output) -> Result<Exit, Failure> {
    let mut parts = Vec::with_capacity(args.files.len());
    for path in &args.files {
        let part = Earlier::read(path)?;
        parts.push(part.ok_or_else(|| {
            Failure::usage(format!("the sweep file `{}` is missing or empty", shown(path)))
        })?);
    }
    let files = count(parts.len() as u64, "file");
    let merged = Merged::new(parts)?;
    if !args.replace {
        keeps(&args.out, &merged)?;
    }
    let sources: Vec<&Path> = args.files.iter().map(PathBuf::as_path).collect();
    let mut outputs = Outputs::apart_from(&sources);
    let places = Places::open(&args.out, &mut outputs)?;
    let picture =
        args.plot.as_deref().map(|path| Picture::open(path, &args.look, &mut outputs)).transpose()?;
    merged.write(&places)?;
    let Merged { header, state, .. } = &merged;
    let seeds = count(header.end_seed - header.first_seed, "seed");
    output.text(&paragraph(
        "",
        &format!("{}: merged {seeds} from {files}", header.scenario),
        output.style,
    ))?;
    let rows: Vec<Row<'_>> = header.arms.iter().zip(&state.tallies).collect();
    table::verdict(header, &rows, output)?;
    table::table(&rows, output)?;
    table::measured(header, &rows, output)?;
    table::remarks(&rows, (header.first_seed, header.end_seed), output)?;
    table::objects(header, &rows, output)?;
    picture.map_or(Ok(()), |picture| picture.draw(header, &rows))?;
    Ok(Exit::Fine)
}

/// A sweep may take the place of one whose seeds it has, and of no other.
fn keeps(out: &Path, merged: &Merged) -> Result<(), Failure> {
    if !out.is_file() {
        return Ok(());
    }
    let shown = shown(out);
    let why = match Earlier::read(out) {
        Ok(None) => return Ok(()),
        Ok(Some(earlier)) => match merged.header.lacks(&earlier.header) {
            None => return Ok(()),
            Some(why) => format!("`{shown}` contains a different sweep: {why}"),
        },
        Err(Failure::Told(_, why)) => why,
        Err(failure) => return Err(failure),
    };
    Err(Failure::usage(why)
        .with_hint("choose another path for `--out`, or pass `--replace` to overwrite the file"))
}

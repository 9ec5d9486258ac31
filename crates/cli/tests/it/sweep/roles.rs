//! Gives the varied fields of a sweep random roles and labels, and reads each value back from the panel, curve and tick that they imply.

use std::collections::BTreeMap;

use super::figures::{
    Axis, Figure, Random, SCENARIO, assert_markers, attribute, content, number, numbers, records,
};
use super::labels::find_defect;
use crate::harness::{TestDir, runs_all_cases};

const METRIC: &str = "latency.write.ok.mean";

/// Something that the sweep varies.
#[derive(Clone, Copy)]
struct Field {
    /// The name in options.
    name: &'static str,
    /// The column in the data file.
    column: &'static str,
    values: [&'static str; 2],
}

const FIELDS: [Field; 3] = [
    Field { name: "variant", column: "variant", values: ["clocks", "abd"] },
    Field { name: "nodes", column: "cluster.nodes", values: ["3", "5"] },
    Field { name: "node", column: "clients.c.node", values: ["round-robin", "sticky"] },
];

/// Saves a sweep of the [`FIELDS`] as `all.jsonl`, and the same sweep with its seeds unfinished as `part.jsonl`.
fn saved_sweeps() -> TestDir {
    let dir = TestDir::new();
    dir.write("s.json", SCENARIO);
    let sweep = "sweep s.json --vary cluster.nodes=3,5 --vary clients.c.node=round-robin,sticky \
                 --metric latency.write.ok,completed,every-200ms:throughput";
    dir.anachron(&format!("{sweep} --seed-count 3 --out all.jsonl")).run();
    dir.anachron(&format!("{sweep} --seed-count 9999 --time 1ms --threads 1 --out part.jsonl")).run();
    dir
}

fn random_fields(random: &mut Random) -> [Field; 3] {
    let mut fields = FIELDS;
    fields.rotate_left(random.below(3));
    fields.swap(0, random.below(2));
    fields
}

/// Returns a label that starts with `stem`, and has up to `max_words` further words.
fn random_label(random: &mut Random, stem: &str, max_words: usize) -> String {
    let words = ["of", "WWW", "replicated", "read-your-writes", "Donaudampfschifffahrtsgesellschaft"];
    (0..random.below(max_words + 1))
        .fold(stem.to_owned(), |label, _| format!("{label} {}", words[random.below(words.len())]))
}

/// Asserts that a panel has a marker for each of its records, at the tick of one field and in the style of another.
fn assert_panel(
    figure: &Figure<'_>,
    records: &[&BTreeMap<String, String>],
    [axis, curves]: [Field; 2],
    command: &str,
) {
    let y_at = Axis::LINEAR.calibrate(figure.ticks(true));
    let ticks = figure.elements("soft small");
    for value in curves.values {
        let (colour, _) = figure.style(&format!("is_{value}"));
        let mut markers = figure.markers(&format!("mark {colour}"));
        let mut expected = Vec::new();
        for record in records.iter().filter(|record| record[curves.column] == value) {
            let tick = ticks
                .iter()
                .find(|tick| content(tick) == format!("at_{}", &record[axis.column][..1]))
                .expect(command);
            let x = numbers(attribute(tick, "x"))[0];
            expected.push(vec![x, y_at(number(record, "value"))]);
            // The points of one category stand side by side.
            markers
                .iter_mut()
                .filter(|marker| (marker[0] - x).abs() <= 10.0)
                .for_each(|marker| marker[0] = x);
        }
        assert_eq!(expected.len(), 2, "{command}");
        assert_markers(markers, &expected, command);

        let intervals =
            records.iter().filter(|record| record[curves.column] == value && !record["low"].is_empty());
        assert_eq!(figure.elements(&format!("span {colour}")).len(), intervals.count(), "{command}");
    }
}

#[test]
fn each_field_can_be_the_axis_the_curves_or_the_panels() {
    let dir = saved_sweeps();
    for seed in 0..if runs_all_cases() { 200 } else { 18 } {
        let mut random = Random::new(seed);
        let [axis, curves, panels] = random_fields(&mut random);
        let file = if random.is_heads() { "all.jsonl" } else { "part.jsonl" };
        let mut words = vec![format!("merge {file} --metric {METRIC} --plot p.svg --x-axis {}", axis.name)];
        words.extend(axis.values.map(|value| format!("--label {value}=at_{}", &value[..1])));
        words.extend(
            [curves, panels]
                .iter()
                .flat_map(|field| field.values)
                .map(|value| format!("--label {value}=is_{value}")),
        );
        words.extend(random.is_heads().then(|| format!("--curves {}", curves.name)));

        // A field with one remaining value needs no role.
        let shown = &panels.values[random.below(2)..];
        words.push(match (shown, panels.name) {
            ([value], "variant") => format!("--variant {value}"),
            ([value], name) => format!("--variant {name}={value}"),
            (_, name) => format!("--panels {name}"),
        });
        let command = words.join(" ");
        let output = dir.anachron(&command).run();
        let (code, stderr) = (output.code, output.stderr);
        assert!(code != 2 && (code != 0 || file != "part.jsonl"), "{command}: {stderr}");
        assert_eq!(stderr.contains("is ignored"), shown.len() == 1, "{command}: {stderr}");

        let svg = dir.read("p.svg");
        assert_eq!(find_defect(&svg, &[]), None, "{command}");
        assert_eq!(svg.contains("unfinished"), file == "part.jsonl", "{command}");
        let (figures, all) = (Figure::panels(&svg), records(&dir, METRIC));
        assert_eq!(figures.len(), shown.len(), "{command}");
        for (figure, value) in figures.iter().zip(shown) {
            let headings: Vec<&str> = figure.elements("ink head").into_iter().map(content).collect();
            assert_eq!(
                headings,
                Vec::from_iter((shown.len() > 1).then(|| format!("is_{value}"))),
                "{command}"
            );
            assert_eq!(figure.ticks(true), figures[0].ticks(true), "{command}");
            let own: Vec<_> = all.iter().filter(|record| record[panels.column] == *value).collect();
            assert_panel(figure, &own, [axis, curves], &command);
        }
    }
}

#[test]
fn roles_change_no_data_file_and_are_the_same_in_sweep_and_merge() {
    let dir = TestDir::new();
    dir.write("s.json", SCENARIO);
    let sweep = "sweep s.json --seed-count 2 --vary cluster.nodes=3,5 --vary cluster.clock_skew=0ms,1ms,2ms --metric completed";
    dir.anachron(&format!("{sweep} --out all.jsonl")).run();
    let mut data = Vec::new();
    for (roles, panels) in [("", 1), ("--heatmap", 2), ("--x-axis strategy --panels clock_skew", 3)] {
        let options = format!("--metric completed.overall {roles} --plot p.svg");
        dir.anachron(&format!("{} {options}", sweep.trim_end_matches(" --metric completed"))).run();
        let direct = dir.read("p.svg");
        dir.anachron(&format!("merge all.jsonl {options}")).run().assert_code(0);
        assert_eq!(dir.read("p.svg"), direct, "{roles}");
        assert_eq!(Figure::panels(&direct).len(), panels, "{roles}");
        data.push([dir.read("p.csv"), dir.read("p.dat")]);
    }
    assert!(data.iter().all(|files| *files == data[0] && !files[1].contains("minority")), "{data:?}");
}

#[test]
fn completed_overall_leaves_out_the_sides() {
    let dir = TestDir::new();
    let sweep = "sweep --strategy abd --faults partition --seed-count 2";
    dir.anachron(&format!("{sweep} --metric completed --out all.jsonl")).run().assert_code(0);
    for command in [sweep, "merge all.jsonl"] {
        for (metric, panels) in
            [("completed", 3), ("completed.overall", 1), ("completed.overall,completed.minority", 2)]
        {
            let output =
                dir.anachron(&format!("{command} --metric {metric} --plot p.svg")).run().assert_code(0);
            assert_eq!(Figure::panels(&dir.read("p.svg")).len(), panels, "{command}: {metric}");
            for text in [output.stdout, dir.read("p.csv")] {
                assert_eq!(text.contains("majority"), panels == 3, "{command}: {text}");
            }
        }
    }
}

#[test]
fn invalid_roles_are_refused_before_any_run() {
    let dir = TestDir::new();
    for (roles, message) in [
        ("--x-axis node", "did you mean `nodes`"),
        ("--x-axis nodes --panels nodes", "two roles"),
        ("--curves strategy,variant", "two roles"),
        ("--heatmap", "two axes"),
    ] {
        let output = dir.anachron(&format!("sweep --strategy abd --nodes 3,5 --plot p.svg {roles}")).run();
        assert_eq!(output.assert_code(2).assert_stderr_has(message).stdout, "");
    }
}

mod slow {
    use super::*;

    #[test]
    fn no_label_is_cut_or_overlaps_another() {
        let dir = saved_sweeps();
        for seed in 0..if runs_all_cases() { 600 } else { 48 } {
            let mut random = Random::new(seed);
            let [first, second, third] = random_fields(&mut random).map(|field| field.name);
            let (metric, options) = match seed % 6 {
                0 => (METRIC, format!("--x-axis {first} --panels {second}")),
                1 => (METRIC, format!("--x-axis {first} --curves {second} --heatmap")),
                2 => (METRIC, format!("--panels {first},{second},{third}")),
                3 => ("latency.write.ok", format!("--distribution --panels {first}")),
                4 => ("every-200ms:throughput", format!("--panels {first}")),
                _ => ("completed.overall", format!("--x-axis {first} --curves {second},{third}")),
            };
            let [width, height] = [200, 140].map(|least| least + random.below(300));
            let size =
                [String::new(), format!("--plot-size {width}pt"), format!("--plot-size {width}x{height}pt")];
            let line =
                format!("merge all.jsonl --plot p.svg --metric {metric} {options} {}", size[random.below(3)]);

            let mut texts = vec![random_label(&mut random, "Title", 6)];
            let mut command = dir.anachron(line.trim_end()).arg("--title").arg(&texts[0]);
            for name in FIELDS.iter().flat_map(|field| field.values).chain(metric.rsplit(':').next()) {
                // An axis of numbers leaves out the labels that have no room.
                let text = random_label(&mut random, name, if name.len() == 1 { 0 } else { 5 });
                command = command.arg("--label").arg(&format!("{name}={text}"));
                texts.push(text);
            }
            command.run().assert_code(0);
            let expected: Vec<&str> = texts.iter().map(String::as_str).collect();
            assert_eq!(find_defect(&dir.read("p.svg"), &expected), None, "seed {seed}: {line}");
        }
    }
}

//! Builds the environment of every published scenario.
fn main() {
    for built_in in anachron::scenarios::PUBLISHED {
        let scenario = built_in.scenario().expect("a valid scenario");
        println!("{}: {} nodes", built_in.id, scenario.environment(&scenario.variants[0]).nodes);
    }
}

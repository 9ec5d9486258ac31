//! The `anachron` binary.

fn main() -> std::process::ExitCode {
    anachron_cli::main()
}

//! The `anachron` binary.

fn main() -> std::process::ExitCode {
    crate::main()
}

//! Writes results to stdout, as text or JSON Lines, and notices to stderr.

mod notices;
mod stdout;

use std::io::{self, BufWriter, IsTerminal, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron::Diagnostic;
use anachron::studies::Render;
use anachron::sweeps::text::Layout;
use anachron_report::notice::Account;
use anachron_report::{Style, text};

use crate::args::{Color, Format, OutputArgs};
use crate::ci::{escape_commands, escape_commands_in_json};
pub(crate) use notices::Ci;
use notices::Held;
use stdout::Stdout;

/// Buffered stdout. Methods for text do nothing in JSON mode, and vice versa.
pub(crate) struct Output {
    stdout: BufWriter<Stdout>,
    /// Whether the last write ended without a line feed.
    is_mid_line: bool,
    /// The output format.
    pub format: Format,
    /// The width, character set and colour of text.
    pub style: Style,
    /// The form of a sweep's tables.
    pub layout: Layout,
    /// If set, collects the text of a result for its report, in either format.
    pub transcript: Option<String>,
    /// Whether stderr also gets the notices that are shown only with `-v`.
    pub is_verbose: bool,
    /// Whether stderr gets no notices.
    is_silent: bool,
    /// The account of the command so far. Worker threads may add notices.
    account: Mutex<Account>,
    /// The remarks that follow the text of a result.
    unprinted: Vec<Diagnostic>,
    held: Vec<Held>,
}

impl Output {
    /// Determines the style from the arguments, the terminal and the environment.
    pub(crate) fn new(args: &OutputArgs) -> Self {
        let is_terminal = io::stdout().is_terminal();
        let width = args.width.map(usize::from).or_else(|| {
            let size = is_terminal.then(terminal_size::terminal_size).flatten();
            size.map(|(terminal_size::Width(columns), _)| usize::from(columns))
        });
        let colour = match args.color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => {
                !matches!(anstream::AutoStream::choice(&io::stdout()), anstream::ColorChoice::Never)
            }
        };
        let ascii = args.ascii || !locale_is_unicode();
        ASCII_NOTES.store(ascii, Ordering::Relaxed);
        // JSON output must not depend on the terminal.
        let style = match args.format {
            Format::Human => Style { width: width.unwrap_or(80), ascii, colour },
            Format::Jsonl => Style::default(),
        };
        Self { format: args.format, is_silent: false, ..Self::silent(style) }
    }

    /// Returns an output for work whose notices are not about the command's result, such as trying another command line.
    pub(crate) fn silent(style: Style) -> Self {
        Self {
            stdout: BufWriter::new(Stdout::default()),
            is_mid_line: false,
            format: Format::Human,
            style,
            layout: Layout::default(),
            transcript: None,
            is_verbose: false,
            is_silent: true,
            account: Mutex::default(),
            unprinted: Vec::new(),
            held: Vec::new(),
        }
    }

    /// Makes the command continue if stdout is closed early, for example by `head`.
    pub(crate) fn outlive_stdout(&mut self) {
        self.stdout.get_mut().outlives_reader = true;
    }

    /// Returns whether the command has continued after stdout was closed.
    pub(crate) fn is_stdout_closed(&self) -> bool {
        self.stdout.get_ref().is_closed
    }

    /// Writes text, wrapping lines that exceed the width.
    pub(crate) fn text(&mut self, text: &str) -> io::Result<()> {
        let width = self.style.width;
        let name = crate::program_name();
        if name == crate::DEFAULT_NAME {
            return self.verbatim(&text::fold(text, width));
        }
        // Commands must stay on one line so that they can be copied, but `fold` recognizes only commands that
        // start with `anachron`.
        let command = format!("{name} ");
        let fold = |line| text::fold(line, if line.contains(&command) { usize::MAX } else { width });
        self.verbatim(&text.split_inclusive('\n').map(fold).collect::<String>())
    }

    /// Writes text without wrapping, for example a script.
    pub(crate) fn verbatim(&mut self, text: &str) -> io::Result<()> {
        if let Some(transcript) = &mut self.transcript {
            transcript.extend(anstream::adapter::strip_str(text));
        }
        match self.format {
            Format::Human => {
                self.stdout.write_all(escape_commands(text, !self.is_mid_line).as_bytes())?;
                self.is_mid_line = text.chars().last().map_or(self.is_mid_line, |last| last != '\n');
                Ok(())
            }
            Format::Jsonl => Ok(()),
        }
    }

    /// Writes a line of text.
    pub(crate) fn line(&mut self, line: &str) -> io::Result<()> {
        self.text(line)?;
        self.text("\n")
    }

    /// Writes and flushes one JSON line. `render` is called only in JSON mode.
    pub(crate) fn json_line(&mut self, render: impl FnOnce() -> String) -> io::Result<()> {
        match self.format {
            Format::Human => Ok(()),
            Format::Jsonl if !self.held.is_empty() => {
                self.held.push(Held::Plain(render()));
                Ok(())
            }
            Format::Jsonl => {
                writeln!(self.stdout, "{}", escape_commands_in_json(&render()))?;
                self.stdout.flush()
            }
        }
    }

    /// Writes a result in the selected format.
    pub(crate) fn print(&mut self, result: &dyn Render) -> io::Result<()> {
        match self.format {
            Format::Human => self.text(&result.text(self.style)),
            Format::Jsonl => result.json_lines().into_iter().try_for_each(|line| self.json_line(|| line)),
        }
    }

    /// Writes a wrapped paragraph, substituting this executable's name in the commands that it suggests.
    pub(crate) fn advice(&mut self, advice: &str) -> io::Result<()> {
        self.text(&text::paragraph("", &crate::with_program_name(advice), self.style))
    }

    /// Flushes stdout.
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.stdout.flush()
    }
}

/// Returns whether the locale is UTF-8 or unset.
fn locale_is_unicode() -> bool {
    let non_empty_var = |name| std::env::var(name).ok().filter(|value: &String| !value.is_empty());
    let locale =
        non_empty_var("LC_ALL").or_else(|| non_empty_var("LC_CTYPE")).or_else(|| non_empty_var("LANG"));
    locale.is_none_or(|locale| {
        let locale = locale.to_ascii_lowercase();
        locale.contains("utf-8") || locale.contains("utf8")
    })
}

/// Whether notes are limited to ASCII. This is global because threads without an [`Output`] also print notes.
static ASCII_NOTES: AtomicBool = AtomicBool::new(false);

/// Prints progress, a timing, the name of a written file or the error that ends a command to stderr.
/// Anything that qualifies a result is a notice instead.
pub(crate) fn status(message: &str) {
    write_stderr(message);
}

/// Prints a diagnostic to stderr. The commands in its hints get the name of this executable.
pub(crate) fn diagnose(Diagnostic { message, hints }: &Diagnostic) {
    let hints = hints.iter().map(|hint| crate::with_program_name(hint));
    write_stderr(&Diagnostic::new(message).with_hints(hints).to_string());
}

/// Prints a hint without a message to stderr.
pub(crate) fn hint(hint: &str) {
    diagnose(&Diagnostic::default().with_hint(hint));
}

/// The message may quote untrusted input, so control characters are escaped.
fn write_stderr(message: &str) {
    let style = Style { ascii: ASCII_NOTES.load(Ordering::Relaxed), ..Style::default() };
    let mut stderr = io::stderr().lock();
    for line in message.split('\n') {
        // A closed stderr must not stop the command.
        let _ = writeln!(stderr, "{}", escape_commands(&text::sanitize(line, style), true));
    }
}

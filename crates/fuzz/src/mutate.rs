//! A mutation-based input generator that needs no coverage instrumentation.
//!
//! The coverage-guided fuzzer requires a nightly compiler, so the regular tests use this module to generate a
//! fixed number of inputs deterministically. It mutates inputs from the corpus, because a parser would reject
//! random bytes immediately, and it inserts tokens that parsers tend to mishandle.

use anachron_checker::testing::TestRng;

/// The maximum length of an input, in bytes. This is enough to expose a slow parser.
pub const MAX_INPUT_LEN: usize = 16 << 10;

/// Keywords of the formats and edge cases: extreme numbers, escapes, byte order marks and unclosed brackets.
const DICTIONARY: [&[u8]; 84] = [
    b"0",
    b"-0",
    b"-1",
    b"1e9",
    b"1e-999",
    b"1E+400",
    b"0.1",
    b"00",
    b"NaN",
    b"Infinity",
    b"9223372036854775807",
    b"-9223372036854775808",
    b"9223372036854775808",
    b"18446744073709551616",
    b"10000000000000000000",
    b"4294967295",
    b"4294967296",
    b"null",
    b"true",
    b"false",
    b"nil",
    b"\"\"",
    b"\"",
    b"\\",
    b"\\\"",
    b"\\u0000",
    b"\\ud800",
    b"\\udfff",
    b"\\ud83d\\ude00",
    b"\\u",
    b"\xef\xbb\xbf",
    b"\xff",
    b"\xc3",
    b"\xed\xa0\x80",
    b"\xf0\x9f",
    b"\0",
    b"\r",
    b"\r\n",
    b"\n",
    b"\n\n",
    b"\t",
    b",",
    b":",
    b"[",
    b"]",
    b"{",
    b"}",
    b"(",
    b")",
    b"#{",
    b"#_",
    b"#inst",
    b";",
    b"[[[[[[[[[[[[[[[[",
    b"{\"a\":{\"a\":{\"a\":",
    b"\"client\":0",
    b"\"key\":\"x\"",
    b"\"f\":\"read\"",
    b"\"f\":\"cas\"",
    b"\"f\":\"dequeue\"",
    b"\"arg\":[1,2]",
    b"\"ret\":null",
    b"\"call\":1",
    b"\"return\":null",
    b"\"return\":2",
    b"\"outcome\":\"fail\"",
    b"\"event\":\"call\"",
    b"\"event\":\"return\"",
    b":process",
    b":type",
    b":invoke",
    b":ok",
    b":info",
    b":fail",
    b":value",
    b":f",
    b":nemesis",
    b"INFO  jepsen.util - ",
    b"25ms",
    b"1s",
    b"99999999999999s",
    b"\"as-unknown\"",
    b"\"start\":\"any\"",
    b"\"id\":4294967295",
];

/// Returns a randomly chosen seed input with one to eight mutations, which may splice in bytes from other
/// seeds.
pub fn mutate(seeds: &[Vec<u8>], rng: &mut TestRng) -> Vec<u8> {
    let mut bytes = seeds[rng.index(seeds.len())].clone();
    for _ in 0..=rng.below(8) {
        mutate_once(&mut bytes, seeds, rng);
    }
    bytes.truncate(MAX_INPUT_LEN);
    bytes
}

/// Returns a random range within `bytes`, usually a short one.
fn random_range(bytes: &[u8], rng: &mut TestRng) -> std::ops::Range<usize> {
    let max_len = if rng.permille(800) { 16 } else { bytes.len() };
    let start = rng.index(bytes.len() + 1);
    let length = rng.index(max_len.min(bytes.len() - start) + 1);
    start..start + length
}

fn mutate_once(bytes: &mut Vec<u8>, seeds: &[Vec<u8>], rng: &mut TestRng) {
    let at = rng.index(bytes.len() + 1);
    match rng.below(11) {
        0 if !bytes.is_empty() => {
            let at = rng.index(bytes.len());
            bytes[at] ^= 1 << rng.below(8);
        }
        1 if !bytes.is_empty() => {
            let at = rng.index(bytes.len());
            bytes[at] = rng.next_u64().to_le_bytes()[0];
        }
        2 => drop(bytes.drain(random_range(bytes, rng))),
        3 => {
            // Duplicate a range.
            let copy = bytes[random_range(bytes, rng)].to_vec();
            bytes.splice(at..at, copy);
        }
        4 | 5 => {
            let token = rng.choose(&DICTIONARY);
            bytes.splice(at..at, token.iter().copied());
        }
        6 => {
            // Replace the next number with a token, or insert the token if there is no number.
            let token = rng.choose(&DICTIONARY);
            let digits = bytes[at..].iter().position(u8::is_ascii_digit).map_or(at, |skip| at + skip);
            let end = bytes[digits..].iter().position(|byte| !byte.is_ascii_digit());
            bytes.splice(digits..end.map_or(bytes.len(), |length| digits + length), token.iter().copied());
        }
        7 => {
            // Splice in a range from another seed.
            let other = &seeds[rng.index(seeds.len())];
            let fragment = other[random_range(other, rng)].to_vec();
            bytes.splice(at..at, fragment);
        }
        8 => bytes.truncate(at),
        9 => {
            // Swap two lines.
            let mut lines: Vec<&[u8]> = bytes.split(|&byte| byte == b'\n').collect();
            let (first, second) = (rng.index(lines.len()), rng.index(lines.len()));
            lines.swap(first, second);
            *bytes = lines.join(&b'\n');
        }
        _ => {
            // Duplicate a line.
            let mut lines: Vec<&[u8]> = bytes.split(|&byte| byte == b'\n').collect();
            let (from, to) = (rng.index(lines.len()), rng.index(lines.len()));
            lines.insert(to, lines[from]);
            *bytes = lines.join(&b'\n');
        }
    }
}

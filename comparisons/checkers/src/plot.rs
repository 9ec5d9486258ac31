//! Plots Anachron's time against the fastest other checker's, as SVG.

use std::fmt::Write;
use std::time::Duration;

use crate::runner::Row;

const TICKS: [&str; 6] = ["0.1 ms", "1 ms", "10 ms", "0.1 s", "1 s", "10 s"];

/// Returns the distance of a time from the origin, at 80 pixels per decade.
fn offset(time: Duration) -> f64 {
    80.0 * (time.as_secs_f64().log10() + 4.0).clamp(0.0, 5.0)
}

/// Draws one point for each history of the grid on which another checker ran.
pub fn render(rows: &[Row], limit: Duration) -> String {
    let mut svg = String::from(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='-80 -450 520 510' width='520' font-family='sans-serif' \
         font-size='12' text-anchor='middle'>\n\
         <rect x='-80' y='-450' width='520' height='510' fill='white'/>\n\
         <path d='M0 0L400 -400' stroke='gray' stroke-dasharray='4'/>\n\
         <text x='200' y='45'>Fastest other checker (hollow: stopped at the time limit)</text>\n\
         <text transform='rotate(-90)' x='200' y='-60'>Anachron</text>\n\
         <text x='-36' y='-421'>undecided</text>\n",
    );
    for (label, at) in TICKS.iter().zip((0..).step_by(80)) {
        let _ = writeln!(
            svg,
            "<path d='M{at} 0v-400M0 -{at}h400' stroke='#ddd'/><text x='{at}' y='20'>{label}</text>\
             <text x='-26' y='-{at}' dy='4'>{label}</text>"
        );
    }
    for row in rows.iter().filter(|row| row.family.grid.is_some()) {
        let Some(peer) = row.peer_time(limit) else { continue };
        let (x, y) = (offset(peer), row.anachron_time().map_or(425.0, offset));
        let fill = if peer < limit { "#0072b2" } else { "none" };
        let _ = writeln!(svg, "<circle cx='{x:.0}' cy='-{y:.0}' r='3' stroke='#0072b2' fill='{fill}'/>");
    }
    svg + "</svg>\n"
}

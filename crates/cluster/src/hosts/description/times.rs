//! The starting date of a run, and its limits for booting and recovering.

use anachron_vocabulary::{Diagnostic, VirtualDuration};
use toml::value::{Date, Datetime, Offset};

/// How long a Python client waits for the cluster by default, as `_lab/simulated.py` also says.
const PYTHON_TIMEOUT: VirtualDuration = VirtualDuration::secs(60);

/// The default time for any other client to exit after the faults have healed.
const FINISH_LIMIT: VirtualDuration = VirtualDuration::secs(180);

/// The values of `boot_timeout`, `recovery_timeout`, `settle` and `start_date`, or their defaults.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub(crate) struct Times {
    /// The time within which the cluster must become available.
    pub boot_timeout: VirtualDuration,
    /// The time within which it must recover after the faults have healed.
    pub recovery_timeout: VirtualDuration,
    /// The time at which a run ends if the client has printed nothing.
    pub start_limit: VirtualDuration,
    /// The time after the faults at which a run ends if the client has not exited.
    pub finish_limit: VirtualDuration,
    /// The wall-clock time at the start of a run, in nanoseconds since the Unix epoch.
    pub epoch: u64,
    /// The time for which the servers run before the client starts, if their first boot is to settle.
    pub settle: Option<VirtualDuration>,
}

impl Times {
    pub(super) fn new(
        [boot, recovery]: [Option<VirtualDuration>; 2],
        epoch: Option<u64>,
        settle: Option<VirtualDuration>,
        is_python: bool,
    ) -> Self {
        let defaults =
            if is_python { [PYTHON_TIMEOUT; 2] } else { [crate::hosts::START_LIMIT, FINISH_LIMIT] };
        let (boot_timeout, recovery_timeout) = (boot.unwrap_or(defaults[0]), recovery.unwrap_or(defaults[1]));
        // A Python client enforces the timeouts itself, so that it can list its errors. Its recovery may progress in steps.
        let (start_limit, finish_limit) = if is_python {
            (boot_timeout + PYTHON_TIMEOUT, VirtualDuration(3 * recovery_timeout.max(PYTHON_TIMEOUT).0))
        } else {
            (boot_timeout, recovery_timeout)
        };
        let start_limit = start_limit + settle.unwrap_or_default();
        let epoch = epoch.unwrap_or(crate::hosts::EPOCH);
        Self { boot_timeout, recovery_timeout, start_limit, finish_limit, epoch, settle }
    }
}

/// Converts a date, with an optional time and offset, to nanoseconds since the Unix epoch.
pub(super) fn parse_date(value: &toml::Value) -> Result<u64, Diagnostic> {
    let parsed = value.as_datetime().copied().or_else(|| value.as_str()?.parse().ok());
    let Some(Datetime { date: Some(Date { year: year @ 1971..2100, month, day }), time, offset }) = parsed
    else {
        return Err(Diagnostic::new("expected a date from 1971 to 2099")
            .with_hint("for example, 2030-06-15 or 2030-06-15T23:59:00Z"));
    };
    // Every fourth year in this range is a leap year. Counting from March puts its extra day last.
    let months = i64::from(year) * 12 + i64::from(month) - 3;
    let days = months / 12 * 1_461 / 4 + (153 * (months % 12) + 2) / 5 + i64::from(day) - 719_484;
    let (hour, minute, second) =
        time.map_or((0, 0, 0), |time| (time.hour, time.minute, time.second.unwrap_or(0)));
    let zone = if let Some(Offset::Custom { minutes }) = offset { minutes } else { 0 };
    let minutes = (days * 24 + i64::from(hour)) * 60 + i64::from(minute) - i64::from(zone);
    let nanoseconds = time.and_then(|time| time.nanosecond).unwrap_or(0);
    Ok((minutes * 60 + i64::from(second)).cast_unsigned() * 1_000_000_000 + u64::from(nanoseconds))
}

#[cfg(test)]
mod tests {
    use super::parse_date;

    #[test]
    fn dates_match_gnu_date() {
        for (text, seconds) in [
            ("1971-01-01", 31_536_000),
            ("2026-01-01", 1_767_225_600),
            ("2028-02-29T12:00:00Z", 1_835_438_400),
            ("2038-01-19T04:14:08+01:00", 1 << 31),
            ("2099-12-31", 4_102_358_400),
        ] {
            assert_eq!(parse_date(&text.into()), Ok(seconds * 1_000_000_000), "{text}");
        }
        for text in ["1970-06-01", "2100-01-01", "2026-02-30", "12:00:00", "soon"] {
            assert!(parse_date(&text.into()).is_err(), "{text}");
        }
    }
}

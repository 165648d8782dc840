//! Formats a number of bytes for people. Modules must print what the tool or the Ansible module that
//! they replace prints, so there are several styles.

/// How a size is written.
#[derive(Debug, Clone, Copy)]
pub enum SizeStyle {
    /// `3 bytes`, `1.5 KiB`, `2.0 GiB`: our own output.
    Rounded,
    /// `1536 MiB`, `2 GiB`: sizes that users declare in whole mebibytes.
    Declared,
    /// `512 B`, `2.5 MB`, `123 MB`: the Docker CLI, in powers of 1000.
    Docker,
    /// `3.00 Bytes`, `1.50 KB`: Ansible's facts, in powers of 1024.
    Facts,
    /// `1.5 kB`: the result `si` of `filesize`.
    Si,
    /// `3.0 GiB`: the result `iec` of `filesize`.
    Iec,
}

const BINARY_UNITS: [&str; 7] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const DECIMAL_UNITS: [&str; 7] = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
const FACT_UNITS: [&str; 7] = ["Bytes", "KB", "MB", "GB", "TB", "PB", "EB"];

/// Formats a size with the largest unit that it reaches.
pub fn format_size(bytes: u64, style: SizeStyle) -> String {
    let (base, units) = match style {
        SizeStyle::Docker | SizeStyle::Si => (1000_u64, DECIMAL_UNITS),
        SizeStyle::Facts => (1024, FACT_UNITS),
        SizeStyle::Rounded | SizeStyle::Declared | SizeStyle::Iec => (1024, BINARY_UNITS),
    };
    let power = bytes.checked_ilog(base).unwrap_or(0);
    let (number, unit) = (bytes as f64 / base.pow(power) as f64, units[power as usize]);
    match style {
        SizeStyle::Declared if bytes > 0 && bytes.is_multiple_of(1 << 30) => {
            format!("{} GiB", bytes >> 30)
        }
        SizeStyle::Declared => format!("{} MiB", bytes >> 20),
        SizeStyle::Facts => format!("{number:.2} {unit}"),
        SizeStyle::Rounded if power == 0 => format!("{bytes} bytes"),
        _ if power == 0 => format!("{bytes} {unit}"),
        SizeStyle::Docker if number >= 100.0 => format!("{number:.0} {unit}"),
        SizeStyle::Docker | SizeStyle::Rounded => format!("{number:.1} {unit}"),
        SizeStyle::Si | SizeStyle::Iec => format!("{:?} {unit}", (number * 100.0).round() / 100.0),
    }
}

#[cfg(test)]
mod tests {
    use super::SizeStyle::{Declared, Docker, Facts, Iec, Rounded, Si};
    use super::format_size;

    #[test]
    fn each_style_has_its_units_and_digits() {
        for (bytes, style, expected) in [
            (0, Rounded, "0 bytes"),
            (1536, Rounded, "1.5 KiB"),
            (u64::MAX, Rounded, "16.0 EiB"),
            (3 << 29, Declared, "1536 MiB"),
            (2 << 30, Declared, "2 GiB"),
            (512, Docker, "512 B"),
            (2_500_000, Docker, "2.5 MB"),
            (123_456_789, Docker, "123 MB"),
            (3, Facts, "3.00 Bytes"),
            (1536, Facts, "1.50 KB"),
            (1 << 30, Facts, "1.00 GB"),
            (1500, Si, "1.5 kB"),
            (3 << 30, Iec, "3.0 GiB"),
        ] {
            assert_eq!(format_size(bytes, style), expected);
        }
    }
}

//! Builds a small FAT12 file system with one directory, so that no tool has to be installed.
//! QEMU's own `vvfat` driver is not an option, because RHEL's QEMU lacks it.

const SECTOR_BYTES: usize = 512;
const CLUSTER_SECTORS: usize = 4;
const CLUSTER_BYTES: usize = CLUSTER_SECTORS * SECTOR_BYTES;
/// With 4085 clusters or more, the file system would be read as FAT16.
const CLUSTER_COUNT: usize = 4000;
const FIRST_CLUSTER: usize = 2;
const END_OF_CHAIN: usize = 0xfff;
const TABLE_COUNT: usize = 2;
const TABLE_SECTORS: usize = 12;
const ENTRY_BYTES: usize = 32;
const ROOT_SECTORS: usize = 4;
const TOTAL_SECTORS: usize =
    1 + TABLE_COUNT * TABLE_SECTORS + ROOT_SECTORS + CLUSTER_COUNT * CLUSTER_SECTORS;
const FIXED_DISK: u8 = 0xf8;
const LABEL_ATTRIBUTE: u8 = 0x08;
const LONG_NAME_ATTRIBUTE: u8 = 0x0f;
const LAST_NAME_PART: u8 = 0x40;
/// The offsets of the UTF-16 units in an entry that holds a part of a long name.
const NAME_OFFSETS: [usize; 13] = [1, 3, 5, 7, 9, 14, 16, 18, 20, 22, 24, 28, 30];
/// 1 January 1980, the earliest valid date.
const DATE: usize = 0x21;

/// A name in the fixed-width form of directory entries, padded with spaces.
type ShortName = [u8; 11];

/// Returns the image of a volume with these named files, or `None` if they do not fit.
pub(crate) fn image(label: &ShortName, files: &[(&str, Vec<u8>)]) -> Option<Vec<u8>> {
    let mut links = vec![0xf00 | usize::from(FIXED_DISK), END_OF_CHAIN];
    let mut root = entry(label, LABEL_ATTRIBUTE, 0, 0).to_vec();
    let mut data = Vec::new();
    for (index, (name, content)) in files.iter().enumerate() {
        let (first, count) = (links.len(), content.len().div_ceil(CLUSTER_BYTES));
        links.extend((1..=count).map(|n| if n == count { END_OF_CHAIN } else { first + n }));
        let short_name: ShortName = format!("FILE{index:<7}").into_bytes().try_into().ok()?;
        root.extend(long_name_entries(name, &short_name));
        root.extend(entry(&short_name, 0, if count == 0 { 0 } else { first }, content.len()));
        data.extend(content);
        data.resize(data.len().next_multiple_of(CLUSTER_BYTES), 0);
    }
    if links.len() > FIRST_CLUSTER + CLUSTER_COUNT || root.len() > ROOT_SECTORS * SECTOR_BYTES {
        return None;
    }
    // Two 12-bit links share three bytes.
    let mut table = vec![0; TABLE_SECTORS * SECTOR_BYTES];
    for (bytes, pair) in table.chunks_mut(3).zip(links.chunks(2)) {
        write_le(bytes, pair[0] | (pair.get(1).unwrap_or(&0) << 12));
    }
    root.resize(ROOT_SECTORS * SECTOR_BYTES, 0);
    let mut image = [boot_sector(label), table.repeat(TABLE_COUNT), root, data].concat();
    image.resize(TOTAL_SECTORS * SECTOR_BYTES, 0);
    Some(image)
}

fn boot_sector(label: &ShortName) -> Vec<u8> {
    let mut sector = vec![0; SECTOR_BYTES];
    // Readers expect a jump instruction, although the volume is not bootable.
    sector[..11].copy_from_slice(b"\xeb\x3c\x90ENGINE  ");
    write_le(&mut sector[11..13], SECTOR_BYTES);
    write_le(&mut sector[13..14], CLUSTER_SECTORS);
    // Only this sector is reserved.
    write_le(&mut sector[14..16], 1);
    write_le(&mut sector[16..17], TABLE_COUNT);
    write_le(&mut sector[17..19], ROOT_SECTORS * SECTOR_BYTES / ENTRY_BYTES);
    write_le(&mut sector[19..21], TOTAL_SECTORS);
    sector[21] = FIXED_DISK;
    write_le(&mut sector[22..24], TABLE_SECTORS);
    // The sectors per track and the number of heads only have to be positive.
    write_le(&mut sector[24..26], 1);
    write_le(&mut sector[26..28], 1);
    // This signature announces the serial number, the label and the type.
    sector[38] = 0x29;
    sector[39..43].copy_from_slice(b"seed");
    sector[43..54].copy_from_slice(label);
    sector[54..62].copy_from_slice(b"FAT12   ");
    sector[510..].copy_from_slice(&[0x55, 0xaa]);
    sector
}

fn entry(name: &ShortName, attributes: u8, cluster: usize, size: usize) -> [u8; ENTRY_BYTES] {
    let mut entry = [0; ENTRY_BYTES];
    entry[..11].copy_from_slice(name);
    entry[11] = attributes;
    write_le(&mut entry[24..26], DATE);
    write_le(&mut entry[26..28], cluster);
    write_le(&mut entry[28..], size);
    entry
}

/// Returns the entries that precede a file's own entry and hold its name, last part first.
fn long_name_entries(name: &str, short_name: &ShortName) -> Vec<u8> {
    let checksum = short_name.iter().fold(0u8, |sum, byte| sum.rotate_right(1).wrapping_add(*byte));
    let units: Vec<u16> = name.encode_utf16().collect();
    let mut entries = Vec::new();
    for (number, part) in (1u8..).zip(units.chunks(NAME_OFFSETS.len())) {
        let mut entry = [0; ENTRY_BYTES];
        (entry[0], entry[11], entry[13]) = (number, LONG_NAME_ATTRIBUTE, checksum);
        let padded = part.iter().copied().chain([0]).chain(std::iter::repeat(u16::MAX));
        for (offset, unit) in NAME_OFFSETS.into_iter().zip(padded) {
            write_le(&mut entry[offset..offset + 2], unit.into());
        }
        entries.insert(0, entry);
    }
    if let Some(last_part) = entries.first_mut() {
        last_part[0] |= LAST_NAME_PART;
    }
    entries.concat()
}

/// Fills a field with a little-endian number.
fn write_le(field: &mut [u8], number: usize) {
    field.copy_from_slice(&number.to_le_bytes()[..field.len()]);
}

// Writes a ZIP archive without compression, because a browser lets one click download only one file.

const CRC_POLYNOMIAL = 0xedb88320;
/** Version 2.0, no flags, no compression, and midnight on 1 January 1980, so that the archive depends only on its files. */
const FORMAT = [20, 0, 0, 0, 33];

const CRC_TABLE = Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? CRC_POLYNOMIAL : 0);
  return crc;
});

const crc32 = (bytes: Uint8Array): number =>
  ~bytes.reduce((crc, byte) => (crc >>> 8) ^ (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0), ~0);

/** Encodes numbers as little-endian fields of two bytes, or of four. */
const short = (...values: number[]): number[] =>
  values.flatMap((value) => [value & 0xff, (value >>> 8) & 0xff]);
const long = (...values: number[]): number[] => values.flatMap((value) => short(value, value >>> 16));

/** Returns an archive of text files, whose names must be ASCII. */
export function zip(files: [name: string, text: string][]): Blob {
  const entries: Uint8Array<ArrayBuffer>[] = [];
  const directory: number[] = [];
  let offset = 0;
  for (const [name, text] of files) {
    const path = new TextEncoder().encode(name);
    const data = new TextEncoder().encode(text);
    const fields = [
      ...short(...FORMAT),
      ...long(crc32(data), data.length, data.length),
      ...short(path.length, 0),
    ];
    const header = Uint8Array.from([...long(0x04034b50), ...fields, ...path]);
    entries.push(header, data);
    directory.push(
      ...long(0x02014b50),
      ...short(20),
      ...fields,
      ...short(0, 0, 0),
      ...long(0, offset),
      ...path,
    );
    offset += header.length + data.length;
  }
  const end = [
    ...long(0x06054b50),
    ...short(0, 0, files.length, files.length),
    ...long(directory.length, offset),
    ...short(0),
  ];
  return new Blob([...entries, Uint8Array.from([...directory, ...end])], { type: "application/zip" });
}

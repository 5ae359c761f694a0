import type { Disk } from '../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  crc32c,
  isQuorateError,
  utf8Decode,
  utf8Encode,
} from '../../base/util/index.ts'

/** How far the scrub has come. Times are from the wall clock, and 0 if there was no such pass. */
export interface ScrubPosition {
  readonly passStartMs: number
  readonly lastPassEndMs: number
  /** The last file that the running pass has checked. Undefined between passes. */
  readonly checked: { readonly section: string; readonly part: string } | undefined
}

const formatVersion = 1
const fileBytesMax = 16 * 1024
const noPosition: ScrubPosition = { passStartMs: 0, lastPassEndMs: 0, checked: undefined }

/** Reads the saved position. A file that is missing or cannot be used gives `noPosition`. */
export async function readPosition(disk: Disk, path: string): Promise<ScrubPosition> {
  try {
    const file = await disk.open(path, { create: false })
    const bytes = new Uint8Array(fileBytesMax)
    const size = await file.read(0, bytes).finally(() => file.close())
    const reader = new ByteReader(bytes.subarray(0, size))
    if (reader.u32() !== crc32c(bytes, 0, 4, size) || reader.u8() !== formatVersion) return noPosition
    const times = { passStartMs: reader.u53(), lastPassEndMs: reader.u53() }
    const name = (): string => utf8Decode(reader.raw(reader.u32())) ?? ''
    return { ...times, checked: reader.remaining === 0 ? undefined : { section: name(), part: name() } }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return noPosition
  }
}

/**
 * Shape: u32 crc32c of the rest | u8 version | u53 pass start | u53 last pass end | during a pass (section | part), each as
 * u32 length and UTF-8. Errors: those of the disk.
 */
export async function writePosition(disk: Disk, path: string, position: ScrubPosition): Promise<void> {
  const { passStartMs, lastPassEndMs, checked } = position
  const body = new ByteWriter(256)
  body.u8(formatVersion)
  for (const ms of [passStartMs, lastPassEndMs]) body.u53(Math.max(0, Math.round(ms)))
  for (const name of checked === undefined ? [] : [checked.section, checked.part].map(utf8Encode)) {
    body.u32(name.length)
    body.raw(name)
  }
  const head = new ByteWriter(4)
  head.u32(crc32c(body.view()))
  await disk.remove(path)
  const file = await disk.open(path, { create: true })
  await file.write(0, [head.view(), body.view()]).finally(() => file.close())
}

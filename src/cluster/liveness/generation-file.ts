import type { Disk } from '../../base/io/index.ts'
import { ByteReader, ByteWriter, crc32c } from '../../base/util/index.ts'

const fileName = 'generation'
const fileBytes = 12

/**
 * The generation for a new start: `atLeast`, or one more than that of the last start. It is durable when the promise resolves.
 * The file is written in place. It lies in one sector, so a power failure leaves the old number or the new one.
 *
 *   u64 generation | u32 checksum of the bytes before
 *
 * A damaged file counts as none: the other members know the last generation too. Errors: those of the disk.
 */
export async function takeGeneration(disk: Disk, directory: string, atLeast: number): Promise<number> {
  const path = `${directory}/${fileName}`
  const isNew = !(await disk.exists(path))
  const file = await disk.open(path, { create: isNew, durableWrites: true })
  try {
    const bytes = new Uint8Array(fileBytes)
    const last = (await file.read(0, bytes)) === fileBytes ? decode(bytes) : 0
    const generation = Math.max(atLeast, last + 1)
    await file.write(0, [encode(generation)])
    if (isNew) await disk.syncDirectory(directory)
    return generation
  } finally {
    await file.close()
  }
}

function encode(generation: number): Uint8Array {
  const writer = new ByteWriter(fileBytes)
  writer.u53(generation)
  writer.u32(crc32c(writer.view()))
  return writer.copy()
}

function decode(bytes: Uint8Array): number {
  const isSound = crc32c(bytes, 0, 0, fileBytes - 4) === new ByteReader(bytes, fileBytes - 4).u32()
  return isSound ? new ByteReader(bytes).u53() : 0
}

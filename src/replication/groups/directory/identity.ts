import type { Disk } from '../../../base/io/index.ts'
import {
  ByteReader,
  ByteWriter,
  type ClusterId,
  crc32c,
  type NodeId,
  QuorateError,
} from '../../../base/util/index.ts'

/**
 * The file that says to which cluster and member a data directory belongs. It is written when the directory is created, and
 * again when the log in it exists. A `ready` directory without a log has lost it, and must not start like a new one.
 *
 * Shape: 8 bytes "QRTIDENT" | u8 version | u8 flags (1: ready, 2: joined, 4: data member) | u64 cluster | u64 node |
 *        u64 directory | sized member list | u32 checksum over all before
 * Format: docs/internals/formats/directory.md.
 */
export interface Identity {
  readonly clusterId: ClusterId
  readonly nodeId: NodeId
  /** Random, so a new directory of the same member has another id. */
  readonly directoryId: bigint
  /** The log exists. */
  readonly isReady: boolean
  /** The member joined a running cluster. Then `members` only has the addresses to connect to, and the log says who votes. */
  readonly isJoined: boolean
  /** The node belongs to the cluster without a vote, and its group 0 is local. `members` has the core as of its join. */
  readonly isOutsideCore?: boolean
  /**
   * A child of a split may have no snapshot yet, so that its first state exists only in its parent's log (`reseed`). The file has
   * version 2 then.
   */
  readonly hasUnsavedChild?: boolean
  /** The encoded member list at the first start. */
  readonly members: Uint8Array
}

const magic = new Uint8Array([0x51, 0x52, 0x54, 0x49, 0x44, 0x45, 0x4e, 0x54])
const versions = { usual: 1, unsavedChild: 2 } as const
const fileName = 'identity'
const sizeMax = 1024 * 1024

export function encodeIdentity(identity: Identity): Uint8Array {
  const writer = new ByteWriter()
  writer.raw(magic)
  writer.u8(identity.hasUnsavedChild === true ? versions.unsavedChild : versions.usual)
  writer.u8(
    (identity.isReady ? 1 : 0) | (identity.isJoined ? 2 : 0) | (identity.isOutsideCore === true ? 4 : 0),
  )
  writer.u64(identity.clusterId)
  writer.u64(identity.nodeId)
  writer.u64(identity.directoryId)
  writer.sized(identity.members)
  writer.u32(crc32c(writer.view()))
  return writer.copy()
}

/** Writes the identity file atomically: a crash leaves the old file or the new one. */
export async function writeIdentity(disk: Disk, directory: string, identity: Identity): Promise<void> {
  const temporary = `${directory}/${fileName}.new`
  await disk.remove(temporary)
  const file = await disk.open(temporary, { create: true })
  try {
    await file.write(0, [encodeIdentity(identity)])
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(temporary, `${directory}/${fileName}`)
  await disk.syncDirectory(directory)
}

/** Reads the identity file. Undefined if it does not exist. Errors: `data-damaged`, `format-unsupported`. */
export async function readIdentity(disk: Disk, directory: string): Promise<Identity | undefined> {
  const path = `${directory}/${fileName}`
  if (!(await disk.exists(path))) return undefined
  const file = await disk.open(path, { create: false })
  const size = await file.size()
  const bytes = new Uint8Array(Math.min(size, sizeMax))
  await file.read(0, bytes)
  await file.close()
  return decodeIdentity(bytes, path)
}

function decodeIdentity(bytes: Uint8Array, path: string): Identity {
  const damaged = (cause: string): QuorateError =>
    new QuorateError(
      'data-damaged',
      `${path}, bytes [0, ${bytes.length}): ${cause}. Remove this member and add it again with an empty data directory.`,
    )
  if (bytes.length < magic.length + 2 || !magic.every((byte, i) => bytes[i] === byte)) {
    throw damaged('this is not an identity file')
  }
  const checksumAt = bytes.length - 4
  const stored = new ByteReader(bytes, checksumAt).u32()
  if (crc32c(bytes, 0, 0, checksumAt) !== stored)
    throw damaged('the identity file does not match its checksum')
  const reader = new ByteReader(bytes, magic.length, checksumAt)
  const version = reader.u8()
  if (version !== versions.usual && version !== versions.unsavedChild) {
    throw new QuorateError(
      'format-unsupported',
      `${path} has version ${version}, but this build knows only versions up to ${versions.unsavedChild}`,
    )
  }
  const flags = reader.u8()
  const identity = {
    clusterId: reader.u64(),
    nodeId: reader.u64(),
    directoryId: reader.u64(),
    isReady: (flags & 1) !== 0,
    isJoined: (flags & 2) !== 0,
    isOutsideCore: (flags & 4) !== 0,
    members: reader.sized().slice(),
  }
  reader.finish('the identity file')
  return version === versions.usual ? identity : { ...identity, hasUnsavedChild: true }
}

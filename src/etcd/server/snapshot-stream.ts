import type { GrpcStream, GrpcStreamHandlers } from '../../net/grpc/index.ts'
import { encodeSnapshotResponse } from '../codec/index.ts'
import { requireRoot, rootCheck } from './method-rules.ts'
import type { EtcdNode, SnapshotDownload } from './node.ts'

const blobSize = 32 * 1024
/** etcdctl expects a file whose size without the checksum is a multiple of this. */
const alignment = 512

/**
 * Sends a snapshot in etcd's format: blobs with the number of bytes that follow, zeros up to a multiple of 512, and the
 * SHA-256 of everything before it as the last message. Only one blob at a time is in memory: the next one is read when the
 * client has read the previous one.
 */
export function streamSnapshot(
  node: EtcdNode,
  stream: GrpcStream,
  fail: (error: unknown) => void,
): Partial<GrpcStreamHandlers> {
  let isStarted = false
  let isClosed = false
  let wakeUp: (() => void) | undefined
  const wake = (): void => {
    wakeUp?.()
    wakeUp = undefined
  }
  const send = async (message: Uint8Array): Promise<void> => {
    if (isClosed || stream.send(message)) return
    await new Promise<void>((resolve) => {
      wakeUp = resolve
    })
  }
  return {
    onMessage() {
      if (isStarted) return
      isStarted = true
      requireRoot(node, stream, true)
        .then(() => {
          const checkRoot = rootCheck(node, stream)
          const sendToRoot = (message: Uint8Array): Promise<void> => {
            checkRoot()
            return send(message)
          }
          return sendAll(node, sendToRoot, () => isClosed)
        })
        .then(() => {
          if (!isClosed) stream.end()
        }, fail)
    },
    onDrain: wake,
    onClose() {
      isClosed = true
      wake()
    },
  }
}

async function sendAll(
  node: EtcdNode,
  send: (message: Uint8Array) => Promise<void>,
  isClosed: () => boolean,
): Promise<void> {
  const download = await node.maintenance.openSnapshot(() => !isClosed())
  try {
    for await (const { blob, remainingBytes } of blobsOf(node, download)) {
      if (isClosed()) return
      await send(messageOf(node, blob, remainingBytes))
    }
  } finally {
    download.close()
  }
}

/** Yields the download in blobs, padded with zeros to a multiple of `alignment`, and then their SHA-256 as the last blob. */
export async function* blobsOf(
  node: EtcdNode,
  download: SnapshotDownload,
): AsyncGenerator<{ readonly blob: Uint8Array; readonly remainingBytes: number }, void, void> {
  const sha256 = node.maintenance.createSha256()
  const total = Math.ceil(download.sizeBytes / alignment) * alignment
  for (let position = 0; position < total; position += blobSize) {
    const blob = await readPadded(download, position, Math.min(blobSize, total - position))
    sha256.update(blob)
    yield { blob, remainingBytes: total - position - blob.length }
  }
  yield { blob: sha256.digest(), remainingBytes: 0 }
}

async function readPadded(download: SnapshotDownload, position: number, size: number): Promise<Uint8Array> {
  const present = Math.min(size, download.sizeBytes - position)
  const bytes = await download.read(position, present)
  if (present === size) return bytes
  const padded = new Uint8Array(size)
  padded.set(bytes)
  return padded
}

/** As in etcd, these messages have no header. */
function messageOf(node: EtcdNode, blob: Uint8Array, remainingBytes: number): Uint8Array {
  return encodeSnapshotResponse({
    header: undefined,
    remainingBytes,
    blob,
    version: node.options.storageVersion,
  })
}

/**
 * An encrypted object is `salt | frame*`. A frame is 64 KiB in AES-256-GCM and its tag; only the last one is shorter. The key
 * depends on the salt and the object's name, and the nonce on the frame's place. So nothing can be moved or cut off unnoticed.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import type { ObjectStore, ObjectUpload } from '../../../base/io/index.ts'
import { ByteQueue, emptyBytes, hexFromBytes, messageOf, QuorateError } from '../../../base/util/index.ts'

export interface Objects extends Pick<ObjectStore, 'url' | 'upload'> {
  download(key: string): AsyncGenerator<Uint8Array, void, void>
}

const algorithm = 'aes-256-gcm'
const keyBytes = 32
const keyFileBytesMax = 1024
const saltBytes = 32
const frameBytes = 64 * 1024
const tagBytes = 16

/** Reads 64 hex digits. Error: `flag-invalid`. */
export function readBackupKey(path: string): Uint8Array {
  let text = ''
  try {
    const file = statSync(path)
    if (file.isFile() && file.size <= keyFileBytesMax) text = readFileSync(path, 'utf8').trim()
  } catch (error) {
    // The message omits the path, because the key itself may have been given in its place.
    throw new QuorateError('flag-invalid', `--backup-key-file: ${messageOf(error).split(',')[0]}`)
  }
  if (/^[\da-f]{64}$/i.test(text)) return Buffer.from(text, 'hex')
  throw new QuorateError(
    'flag-invalid',
    `--backup-key-file: ${path} must be a file with 64 hex digits, as "openssl rand -hex 32" prints them`,
  )
}

export function keyIdOf(secret: Uint8Array): string {
  return hexFromBytes(derive(secret, emptyBytes, 'key id').subarray(0, 8))
}

/** Wraps `objects` in encryption, if there is a secret. A download can then also fail with `data-damaged`. */
export function encrypted(objects: Objects, secret: Uint8Array | undefined): Objects {
  if (secret === undefined) return objects
  return {
    url: objects.url,
    upload: (name) => encrypt(objects, name, secret),
    download: (name) => decrypt(objects, name, secret),
  }
}

/** The size of the object that holds `bytes`. */
export function storedBytesOf(bytes: number, secret: Uint8Array | undefined): number {
  return secret === undefined ? bytes : saltBytes + bytes + tagBytes * (Math.floor(bytes / frameBytes) + 1)
}

function encrypt(objects: Objects, name: string, secret: Uint8Array): ObjectUpload {
  const upload = objects.upload(name)
  const salt = randomBytes(saltBytes)
  const key = derive(secret, salt, name)
  const waiting = new ByteQueue()
  let frames = 0
  const writeFrame = async (): Promise<void> => {
    if (frames === 0) await upload.write(salt)
    const cipher = createCipheriv(algorithm, key, nonceOf(frames++))
    await upload.write(cipher.update(waiting.take(frameBytes)))
    cipher.final()
    await upload.write(cipher.getAuthTag())
  }
  return {
    async write(bytes) {
      waiting.push(bytes)
      while (waiting.length >= frameBytes) await writeFrame()
    },
    async finish() {
      await writeFrame()
      await upload.finish()
    },
    abort: () => upload.abort(),
  }
}

async function* decrypt(
  objects: Objects,
  name: string,
  secret: Uint8Array,
): AsyncGenerator<Uint8Array, void, void> {
  const waiting = new ByteQueue()
  let key: Uint8Array | undefined
  let frames = 0
  const readFrame = (): Uint8Array => {
    const frame = waiting.take(frameBytes + tagBytes)
    try {
      const decipher = createDecipheriv(algorithm, key ?? emptyBytes, nonceOf(frames++), {
        authTagLength: tagBytes,
      })
      const bytes = decipher.setAuthTag(frame.subarray(-tagBytes)).update(frame.subarray(0, -tagBytes))
      decipher.final()
      return bytes
    } catch {
      throw new QuorateError('data-damaged', `${objects.url}/${name} is damaged: it cannot be decrypted`)
    }
  }
  for await (const bytes of objects.download(name)) {
    waiting.push(bytes)
    if (waiting.length >= saltBytes) key ??= derive(secret, waiting.take(saltBytes), name)
    while (waiting.length >= frameBytes + tagBytes) yield readFrame()
  }
  yield readFrame()
}

function derive(secret: Uint8Array, salt: Uint8Array, purpose: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, salt, `quorate backup ${purpose}`, keyBytes))
}

function nonceOf(frame: number): Uint8Array {
  const nonce = Buffer.alloc(12)
  nonce.writeUIntBE(frame, 6, 6)
  return nonce
}

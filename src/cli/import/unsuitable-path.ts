/** Recognizes the files that users take for a snapshot of etcd or an RDB file, so that the refusal names the real cause. */
import { createReadStream, existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'

const headBytes = 1024
/** Compression formats by their magic bytes, in hex. */
const compressions: Readonly<Record<string, string>> = {
  '1f8b': 'gzip',
  '28b52ffd': 'zstd',
  '425a68': 'bzip2',
  fd377a58: 'xz',
  '504b0304': 'zip',
}
const viaRedis = 'start Redis with it, and import from that Redis'
const suitable = 'a snapshot of etcd or an RDB file of Redis'

/** Returns why an existing path that is no RDB file cannot be imported, or undefined if it may have data of etcd. */
export async function whyUnsuitable(path: string): Promise<string | undefined> {
  if (statSync(path).isDirectory()) return whyUnsuitableDirectory(path)
  const head = await buffer(createReadStream(path, { end: headBytes - 1 }))
  const [, compression] =
    Object.entries(compressions).find(([magic]) => head.toString('hex').startsWith(magic)) ?? []
  if (compression !== undefined) return `it is compressed with ${compression}: unpack it to get ${suitable}`
  // An append-only file begins with a command or a timestamp, and its manifest with a list of files.
  if (/^(\*\d+\r\n\$|#TS:\d|file .* seq \d)/.test(head.toString('latin1')))
    return `it is an append-only file of Redis: ${viaRedis}`
  // A database of etcd begins with zeros.
  return head.includes(0) ? undefined : `it is ${head.length === 0 ? 'empty' : 'text'}, not ${suitable}`
}

function whyUnsuitableDirectory(path: string): string | undefined {
  if (existsSync(join(path, 'member'))) return undefined
  const names = readdirSync(path)
  // The RDB file beside an append-only file lacks the latest writes.
  if (names.some((name) => /^appendonlydir$|\.aof(\.manifest)?$/.test(name)))
    return `it has an append-only file of Redis: ${viaRedis}`
  const rdb = names.find((name) => name.endsWith('.rdb'))
  if (rdb !== undefined) return `it is a directory of Redis: name its RDB file, such as ${join(path, rdb)}`
  return `it is no data directory of etcd, which has a folder "member": name that, or ${suitable}`
}

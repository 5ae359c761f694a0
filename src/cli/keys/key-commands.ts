import { print, printBytes, shownValue } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { KeyValue, WatchEvent } from '../../etcd/mvcc/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { readInput } from '../shared/input-text.ts'
import { hexId, type KeyArguments, shownText } from '../shared/key-arguments.ts'
import { onStop, printJson } from '../shared/output.ts'
import { bytesJson } from '../shared/record-json.ts'

/** The number of keys that one call reads. */
const pageKeys = 1_000

/** Prints one value, or the pairs with a prefix. */
export async function runGet(client: Client, args: KeyArguments): Promise<void> {
  const [key, revision] = [args.key, args.count('revision', 1)]
  const options = { timeoutMs: args.timeoutMs, ...(revision !== undefined && { revision }) }
  if (args.has('prefix')) {
    await printPairs(client, args, key ?? '', options)
    return
  }
  const pair = await client.get(requireKey(key), options)
  if (pair === undefined) throw new QuorateError('invalid-argument', `there is no key ${key}`)
  if (args.isJson) printJson(pairJson(pair))
  else if (args.has('keys')) print(`${shownText(pair.key)}\n`)
  else if (process.stdout.isTTY) print(`${shownValue(pair.value)}\n`)
  else await printBytes(pair.value)
}

async function printPairs(
  client: Client,
  args: KeyArguments,
  prefix: string,
  options: { readonly timeoutMs: number; readonly revision?: number },
): Promise<void> {
  let left = args.count('limit', 1) ?? Number.POSITIVE_INFINITY
  const keysOnly = args.has('keys')
  let isStopped = false
  onStop(() => {
    isStopped = true
  })
  // All pages are of the same revision.
  let page = await client.list(prefix, { ...options, keysOnly, limit: Math.min(left, pageKeys) })
  const { revision } = page
  for (;;) {
    for (const pair of page) {
      if (args.isJson) printJson(pairJson(pair, keysOnly))
      else if (keysOnly) print(`${shownText(pair.key)}\n`)
      else print(`${shownText(pair.key)}\t${shownText(pair.value)}\n`)
    }
    left -= page.length
    const last = page.at(-1)
    if (!page.more || last === undefined || left === 0 || isStopped) return
    const limit = Math.min(left, pageKeys)
    page = await client.list(prefix, { ...options, revision, keysOnly, limit, after: last.key })
  }
}

/** Puts a key. Without a value on the command line, the value is standard input. */
export async function runPut(client: Client, args: KeyArguments): Promise<void> {
  const [key, value, unexpected] = args.names
  if (unexpected !== undefined) {
    throw new QuorateError(
      'flag-invalid',
      `unexpected argument "${unexpected}"; put a value with spaces in quotes`,
    )
  }
  const name = requireKey(key)
  const lease = args.text('lease')
  const options = { timeoutMs: args.timeoutMs, ...(lease !== undefined && { lease: args.leaseId(lease) }) }
  const content = value ?? (await readInput())
  if (args.has('if-absent')) {
    if (!(await client.putIfAbsent(name, content, options)))
      throw new QuorateError('invalid-argument', `there is a key ${name}`)
    if (args.isJson) printJson({ key: name })
    return
  }
  const { revision } = await client.put(name, content, options)
  if (args.isJson) printJson({ key: name, revision })
}

export async function runDelete(client: Client, args: KeyArguments): Promise<void> {
  const key = requireKey(args.key)
  const { timeoutMs } = args
  const { deleted, revision } = await client.delete(key, { prefix: args.has('prefix'), timeoutMs })
  if (args.isJson) printJson({ deleted, revision })
  else print(`${deleted} ${deleted === 1 ? 'key' : 'keys'} deleted\n`)
}

/** Prints changes as they happen, until the user stops it. */
export async function runWatch(client: Client, args: KeyArguments): Promise<void> {
  const stop = new AbortController()
  onStop(() => stop.abort())
  const prefix = args.has('prefix')
  const fromRevision = args.count('from-revision', 1)
  const key = prefix ? (args.key ?? '') : requireKey(args.key)
  const events = client.watch(key, { prefix, fromRevision, signal: stop.signal })
  let left = args.count('count', 1) ?? Number.POSITIVE_INFINITY
  for await (const event of events) {
    if (args.isJson) printJson({ kind: event.kind, ...pairJson(event.pair, event.kind === 'delete') })
    else print(lineOf(event))
    left--
    if (left === 0) break
  }
}

function lineOf({ kind, pair }: WatchEvent): string {
  const key = shownText(pair.key)
  return kind === 'put' ? `put\t${key}\t${shownText(pair.value)}\n` : `delete\t${key}\n`
}

function requireKey(key: string | undefined): string {
  if (key) return key
  throw new QuorateError('flag-invalid', 'the key is missing')
}

/** Returns a pair for `--json`. Key and value are written as in the records of `quorate consume`. */
function pairJson(pair: KeyValue, isKeyOnly = false): object {
  const { key, value, createRevision, modRevision, version, lease } = pair
  return {
    ...bytesJson('key', key),
    ...(isKeyOnly ? {} : bytesJson('value', value)),
    ...(createRevision > 0 && { createRevision }),
    modRevision,
    ...(version > 0 && { version }),
    ...(lease > 0n && { lease: hexId(lease) }),
  }
}

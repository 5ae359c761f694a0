import { readFile } from 'node:fs/promises'
import type { Document, Node, Pair } from 'yaml'
import { decodeTextFile } from '../../base/platform/index.ts'
import { nearest, QuorateError } from '../../base/util/index.ts'
import { etcdFlags } from './etcd-flags.ts'
import { flagSpecs } from './flag-table.ts'
import { isSwitch } from './flags.ts'
import { plainName, readArguments, readVariables, type Setting } from './settings.ts'

/**
 * The configuration file of etcd: a YAML or JSON file with the names of flags as keys. Flags for TLS are in two sections, with
 * shorter names. Source: etcd 3.6, etcd.conf.yml.sample and the type `Config` of its package `embed`.
 */
const sections: ReadonlyMap<string, ReadonlyMap<string, string>> = mapOf({
  'client-transport-security': mapOf({
    'cert-file': 'cert-file',
    'key-file': 'key-file',
    'trusted-ca-file': 'trusted-ca-file',
    'ca-file': 'ca-file',
    'client-cert-auth': 'client-cert-auth',
    'client-cert-file': 'client-cert-file',
    'client-key-file': 'client-key-file',
    'auto-tls': 'auto-tls',
    'crl-file': 'client-crl-file',
    'allowed-hostname': 'client-cert-allowed-hostname',
  }),
  'peer-transport-security': mapOf({
    'cert-file': 'peer-cert-file',
    'key-file': 'peer-key-file',
    'trusted-ca-file': 'peer-trusted-ca-file',
    'ca-file': 'peer-ca-file',
    'client-cert-auth': 'peer-client-cert-auth',
    'client-cert-file': 'peer-client-cert-file',
    'client-key-file': 'peer-client-key-file',
    'crl-file': 'peer-crl-file',
    'allowed-cn': 'peer-cert-allowed-cn',
    'allowed-hostname': 'peer-cert-allowed-hostname',
    'skip-client-san-verification': 'peer-skip-client-san-verification',
    'auto-tls': 'peer-auto-tls',
  }),
  'socket-options': mapOf({ 'reuse-port': 'socket-reuse-port', 'reuse-address': 'socket-reuse-address' }),
})

/** Times are whole numbers of nanoseconds in the file, and strings such as 5s in flags. Both are accepted here. */
const times: readonly string[] = [
  ...['backend-batch-interval', 'compaction-sleep-interval', 'corrupt-check-time', 'compact-hash-check-time'],
  ...['grpc-keepalive-min-time', 'grpc-keepalive-interval', 'grpc-keepalive-timeout', 'downgrade-check-time'],
  ...['watch-progress-notify-interval', 'warning-apply-duration', 'warning-unary-request-duration'],
]

/** YAML 1.1, which etcd reads, has more words for true and false than flags have. */
const truths: ReadonlyMap<string, string> = mapOf({ yes: 'true', on: 'true', no: 'false', off: 'false' })

/** Limits the `<<` merges in a file. Merged maps can merge others, and an alias can name the map that it is in. */
const mergesMax = 100

const topLevelNames: readonly string[] = [
  ...flagSpecs.map(({ name }) => name),
  ...etcdFlags.map(({ name }) => name),
  ...sections.keys(),
]

/**
 * The settings in the file that `--config-file` or its environment variable names. Undefined: there is none. Errors:
 * `flag-invalid` if the file cannot be read, `flag-unknown` for keys that do not exist.
 */
export async function readConfigFile(
  args: readonly string[],
  variables: Readonly<Record<string, string | undefined>>,
): Promise<readonly Setting[] | undefined> {
  const settings = [...readVariables(variables), ...readArguments(args, isSwitch)]
  const path = settings.findLast(({ name }) => name === 'config-file')?.value ?? ''
  if (path === '') return undefined
  let bytes: Uint8Array
  try {
    bytes = await readFile(path)
  } catch (error) {
    throw new QuorateError('flag-invalid', `--config-file: ${error instanceof Error ? error.message : error}`)
  }
  return await settingsIn(textOf(bytes, path), path)
}

/** Returns the text with line feeds and plain spaces. Text from web pages has spaces that YAML takes for letters. */
function textOf(bytes: Uint8Array, path: string): string {
  try {
    return decodeTextFile(bytes).replaceAll(/\r\n?/g, '\n').replaceAll('\u00a0', ' ')
  } catch {
    throw new QuorateError('flag-invalid', `--config-file: ${path} is no text in UTF-8`)
  }
}

/** `path` is for messages. Errors: see `readConfigFile`. */
export async function settingsIn(text: string, path: string): Promise<readonly Setting[]> {
  // The parser is loaded on demand, because few servers have such a file.
  const { isAlias, isMap, isSeq, LineCounter, parseDocument } = await import('yaml')
  const lineCounter = new LineCounter()
  // In this schema, all values are strings as they were written.
  const document = parseDocument(text, { schema: 'failsafe', lineCounter })
  const [problem] = document.errors
  if (problem !== undefined) {
    throw new QuorateError('flag-invalid', `${path}: ${problem.message.split('\n', 1)[0]?.replace(/:$/, '')}`)
  }
  if (document.contents === null) throw new QuorateError('flag-invalid', `${path} has no settings`)
  if (!isMap(document.contents))
    throw new QuorateError('flag-invalid', `${path} has no lines like "name: n1"`)
  const settings: Setting[] = []
  const unknown: string[] = []
  const placeOf = (node: Node): string => `${path}:${lineCounter.linePos(node.range?.[0] ?? 0).line}`
  const resolved = (node: Node | null): Node | null => {
    const target = isAlias(node) ? node.resolve(document) : node
    if (target !== undefined) return target
    throw new QuorateError('flag-invalid', `${placeOf(node as Node)}: no anchor comes before this alias`)
  }
  let mergeCount = 0
  /** Returns the pairs of a map, with those that `<<` merges. The first pair with a key counts, and the map's own come first. */
  const pairsOf = (given: Node | null): Pair<Node, Node | null>[] => {
    const map = resolved(given)
    if (map === null || (!isMap(map) && textIn(map, document) === undefined)) return []
    if (!isMap<Node, Node | null>(map))
      throw new QuorateError('flag-invalid', `${placeOf(map)}: a section needs lines like "cert-file: a.crt"`)
    const merge = map.items.find(({ key }) => String(key) === '<<')
    if (merge === undefined) return map.items
    if (++mergeCount > mergesMax)
      throw new QuorateError(
        'flag-invalid',
        `${placeOf(merge.key)}: << merges a map into itself, or too many`,
      )
    const sources = isSeq<Node>(merge.value) ? merge.value.items : [merge.value]
    const all = [...map.items.filter((pair) => pair !== merge), ...sources.flatMap(pairsOf)]
    return all.filter((pair) => pair === all.find(({ key }) => String(key) === String(pair.key)))
  }
  const read = (map: Node | null, names?: ReadonlyMap<string, string>, prefix = ''): void => {
    for (const { key, value } of pairsOf(map)) {
      const written = `${placeOf(key)}: ${prefix}${key}`
      const plain = plainName(String(key))
      const name = names === undefined ? plain : names.get(plain)
      const section = names === undefined ? sections.get(plain) : undefined
      if (section !== undefined) read(value, section, `${plain}.`)
      else if (name === undefined || !topLevelNames.includes(name)) {
        const near = nearest(plain, names === undefined ? topLevelNames : [...names.keys()])
        unknown.push(`${written} is not a key${near === undefined ? '' : `; did you mean ${near}?`}`)
      } else {
        const found = textIn(resolved(value), document)
        if (found !== undefined)
          settings.push({ written, isVariable: false, name, value: flagText(name, found) })
      }
    }
  }
  read(document.contents)
  if (unknown.length > 0) throw new QuorateError('flag-unknown', unknown.join('\n'))
  return settings
}

/** The text of a value, with commas between the items of a list or a map. Undefined: the key has no value. */
function textIn(node: Node | null, document: Document): string | undefined {
  const value: unknown = node?.toJS(document)
  if (Array.isArray(value)) return value.join()
  if (typeof value === 'object' && value !== null) {
    return Object.entries(value)
      .map(([name, item]) => `${name}=${item}`)
      .join()
  }
  const isPlain = node !== null && 'type' in node && node.type === 'PLAIN'
  return value === undefined || (isPlain && /^(?:null|~|)$/i.test(String(value))) ? undefined : String(value)
}

function mapOf<Value>(entries: Readonly<Record<string, Value>>): ReadonlyMap<string, Value> {
  return new Map(Object.entries(entries))
}

function flagText(name: string, written: string): string {
  // Go prints a large number like this if it has read it as a float, as Helm does.
  const isFloat = /^\d(\.\d+)?e\+\d\d$/.test(written) && Number.isSafeInteger(Number(written))
  const value = isFloat ? String(Number(written)) : written
  if (times.includes(name) && /^\d+$/.test(value)) return `${value}ns`
  return isSwitch(name) ? (truths.get(value.toLowerCase()) ?? value) : value
}

// Reads the data that the clients of `redis-client.ts` have left on a member, for the checks at the end of a run.
import type { Reply } from '../../../redis/codec/index.ts'
import type { FinalData } from '../checkers/index.ts'
import type { RedisConnection } from './redis-connection.ts'

export const convergence = 'Redis data: all members of a healed cluster have the same'

const replyMsMax = 6_000

/** The data of one member: the contents of each key as strings. */
export type Contents = ReadonlyMap<string, readonly string[]>

/** Reads all keys of a member. Returns undefined if it replies with an error. Error `connection-lost`. */
export async function readContents(connection: RedisConnection): Promise<Contents | undefined> {
  const keys = listOf(await connection.call(['KEYS', '*'], replyMsMax))?.sort()
  if (keys === undefined) return undefined
  const read = async (key: string) =>
    [key, contentsOf(key, await connection.call(readOf(key), replyMsMax))] as const
  const contents = await Promise.all(keys.map(read))
  if (contents.some(([, texts]) => texts === undefined)) return undefined
  // Empty keys are left out: a key can expire between KEYS and its read.
  return new Map(contents.flatMap(([key, texts = []]) => (texts.length > 0 ? [[key, texts]] : [])))
}

export function dataOf(contents: Contents): Omit<FinalData, 'readAt' | 'copies'> {
  const texts = new Map<string, string>()
  const counters = new Map<string, number>()
  const sessions = new Set<string>()
  for (const [key, [text = '', ...others]] of contents) {
    if (key.startsWith('text:')) texts.set(key, text)
    else if (key.startsWith('count:')) counters.set(key, Number(text))
    else if (key.startsWith('session:')) sessions.add(key)
    else if (key === 'hash') {
      for (const pair of [text, ...others]) {
        const [field = '', value = ''] = pair.split(' ')
        texts.set(`${key} ${field}`, value)
      }
    }
  }
  return { texts, counters, sessions, items: new Set(contents.get('set')) }
}

function readOf(key: string): readonly string[] {
  if (key === 'set') return ['SMEMBERS', key]
  return key === 'hash' ? ['HGETALL', key] : ['GET', key]
}

/** Returns the sorted strings of a reply, for a hash as "field value". Returns undefined for an error. */
function contentsOf(key: string, reply: Reply): readonly string[] | undefined {
  const texts = listOf(reply)
  if (key !== 'hash') return texts?.sort()
  return texts?.flatMap((text, i) => (i % 2 === 0 ? [`${text} ${texts[i + 1]}`] : [])).sort()
}

function listOf(reply: Reply): string[] | undefined {
  if (typeof reply === 'string') return [reply]
  return Array.isArray(reply) ? reply.map(String) : reply === null ? [] : undefined
}

/** The first key in which the members differ. */
export function differenceOf(
  all: readonly Contents[],
  nodes: readonly { readonly name: string }[],
): string | undefined {
  const [first, ...others] = all
  for (const [i, other] of others.entries()) {
    for (const key of new Set([...(first?.keys() ?? []), ...other.keys()])) {
      const [one, two] = [first?.get(key), other.get(key)].map((texts) => texts?.join(' ') ?? 'nothing')
      if (one !== two) return `${key} is ${one} on ${nodes[0]?.name}, ${two} on ${nodes[i + 1]?.name}`
    }
  }
  return undefined
}

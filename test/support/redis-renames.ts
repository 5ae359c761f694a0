// Random writes among which large values keep changing their names and databases.
import type { SeededRandom } from '../../src/base/util/index.ts'
import type { Replica } from './redis-replica.ts'

export const databaseCount = 2

/** The word `long` is a value that is too large to be copied, and `longer` one that has several pages. */
const lines = [
  ...['RPUSH key long', 'LPOP key', 'HSET key n long', 'HDEL key n', 'SADD key long', 'XADD key * n long'],
  ...['SET key long', 'SET key n', 'APPEND key longer', 'SETRANGE key 17000 n', 'DEL key'],
  ...['PEXPIRE key later', 'PERSIST key', 'HPEXPIRE key later FIELDS 1 n'],
  ...['RENAME key key', 'RENAME key key', 'RENAME key key', 'RENAMENX key key', 'MOVE key db', 'MOVE key db'],
]
const rareLines = ['FLUSHDB', 'SWAPDB 0 1']
const keys = ['a', 'b', 'c', '', 'long name '.repeat(30)]

/** Runs one request on each replica, and returns their replies. */
export function writeRandomly(random: SeededRandom, ...replicas: readonly Replica[]): string[] {
  const words: Readonly<Partial<Record<string, () => string | number>>> = {
    key: () => random.pick(keys),
    n: () => random.between(0, 4),
    db: () => random.between(0, databaseCount),
    later: () => random.between(1_000, 9_000),
    long: () => `${random.between(0, 1_000)}`.padEnd(4_200, '.'),
    longer: () => `${random.between(0, 1_000)}`.padEnd(20_000, '-'),
  }
  const line = random.pick(random.chance(0.01) ? rareLines : lines)
  const args = line.split(' ').map((word) => `${words[word]?.() ?? word}`)
  const database = random.between(0, databaseCount)
  return replicas.map((replica) => {
    replica.selected = database
    return JSON.stringify(replica.reply(...args))
  })
}

/** The same on one replica, as one commit unit. Returns its chunks. */
export function commitRandomly(random: SeededRandom, replica: Replica, count: number): Uint8Array[] {
  for (let left = count; left > 0; left--) writeRandomly(random, replica)
  const effects = replica.dataset.seal()
  const chunks = Array.from(effects.chunks(), (chunk) => chunk.slice())
  effects.commit()
  return chunks
}

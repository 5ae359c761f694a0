// The replicated script cache. A script is evicted only at a limit of the cache.
// That is safe, because clients send a missing script again.
import type { Script } from './script-cache.ts'
import { type SystemKeys, stringIn, stringsIn } from './system-keys.ts'

/** A hash of the sources by SHA-1, the set of those that only EVAL has sent, and the size of all sources. */
const keys = { sources: 'scripts:sources', evaluated: 'scripts:evaluated', bytes: 'scripts:bytes' }
/** The most scripts that only EVAL has sent, as in Redis 7.4. */
const evaluatedCountMax = 500
const countMax = 10_000
const bytesMax = 32 * 1024 * 1024

export function isStored(system: SystemKeys, sha: string): boolean {
  if (system.storedHashes?.has(sha) === true) return true
  const isFound = system('HEXISTS', keys.sources, sha) === 1
  if (isFound) system.storedHashes?.add(sha)
  return isFound
}

export function storedSource(system: SystemKeys, sha: string): string | undefined {
  return stringIn(system('HGET', keys.sources, sha))
}

/** The request that reads a source from the system database, for a node that does not lead. */
export function sourceRequest(sha: string): readonly string[] {
  return ['HGET', keys.sources, sha.toLowerCase()]
}

/**
 * Stores a script. `lastUseOf` orders the scripts for eviction; only the leader knows it, so that using a script writes nothing.
 */
export function storeScript(
  system: SystemKeys,
  script: Pick<Script, 'sha' | 'source'>,
  by: 'EVAL' | 'LOAD',
  lastUseOf: (sha: string) => number,
): void {
  if (!isStored(system, script.sha)) addScript(system, script, by, lastUseOf)
  else if (by === 'LOAD') system('SREM', keys.evaluated, script.sha)
}

function addScript(
  system: SystemKeys,
  { sha, source }: Pick<Script, 'sha' | 'source'>,
  by: 'EVAL' | 'LOAD',
  lastUseOf: (sha: string) => number,
): void {
  const evaluated = (): readonly string[] => stringsIn(system('SMEMBERS', keys.evaluated))
  const evict = (candidates: readonly string[], isFull: () => boolean): void => {
    const uses = candidates.map((one) => ({ one, use: lastUseOf(one) }))
    for (const { one } of uses.sort((first, second) => first.use - second.use)) {
      if (!isFull()) return
      system('DECRBY', keys.bytes, `${system('HSTRLEN', keys.sources, one)}`)
      system('HDEL', keys.sources, one)
      system('SREM', keys.evaluated, one)
    }
  }
  const hasTooManyEvaluated = (): boolean => Number(system('SCARD', keys.evaluated)) >= evaluatedCountMax
  const isFull = (): boolean =>
    Number(system('HLEN', keys.sources)) >= countMax ||
    Number(system('GET', keys.bytes)) + source.length > bytesMax
  if (by === 'EVAL' && hasTooManyEvaluated()) evict(evaluated(), hasTooManyEvaluated)
  if (isFull()) evict(evaluated(), isFull)
  if (isFull()) evict(stringsIn(system('HKEYS', keys.sources)), isFull)
  system('HSET', keys.sources, sha, source)
  system('INCRBY', keys.bytes, `${source.length}`)
  if (by === 'EVAL') system('SADD', keys.evaluated, sha)
}

export function flushStoredScripts(system: SystemKeys): void {
  system('DEL', ...Object.values(keys))
}

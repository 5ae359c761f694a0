import type { ClusterSource } from './cluster-source.ts'

export const uncutWarning: string =
  'the cluster has members with an older release, so the topics were saved after the keys. The backup can have records and ' +
  'offsets without the keys that were written with them. Save again after the upgrade'

/**
 * Calls `work` with a source whose `keys` and `open` are of one cut. It must call each once, in this order. If the cluster cannot
 * cut, `work` gets `source` itself, and no revision.
 */
export async function withCut<Result>(
  source: ClusterSource,
  work: (cut: ClusterSource, revision: number | undefined) => Promise<Result>,
): Promise<Result> {
  const parts = source.cut?.()
  try {
    let part = (await parts?.next())?.value
    if (parts !== undefined && part !== undefined && part.keys.length > 0) {
      const cut: ClusterSource = {
        ...source,
        async *keys() {
          for (; part !== undefined && part.keys.length > 0; part = (await parts.next()).value)
            yield part.keys
        },
        async *open() {
          for (; part !== undefined; part = (await parts.next()).value) yield part.rows
        },
      }
      return await work(cut, part.revision)
    }
  } finally {
    await parts?.return()
  }
  return await work(source, undefined)
}

import { QuorateError } from '../../../base/util/index.ts'
import type { ClusterSource } from './cluster-source.ts'

/**
 * Calls `work` with a source whose `keys` and `open` show one consistent state, a cut. `work` must call each once, in this order.
 * If `source` has no `cut`, `work` gets `source` itself, and no revision. Error `unimplemented`: the server has sent no keys with
 * the topics.
 */
export async function withCut<Result>(
  source: ClusterSource,
  work: (cut: ClusterSource, revision: number | undefined) => Promise<Result>,
): Promise<Result> {
  if (source.cut === undefined) return await work(source, undefined)
  const parts = source.cut()
  try {
    let part = (await parts.next()).value
    if (part === undefined || part.keys.length === 0) {
      const text = 'this cluster runs a release before 0.3.0: save it with the command of that release'
      throw new QuorateError('unimplemented', text)
    }
    const cut: ClusterSource = {
      ...source,
      async *keys() {
        for (; part !== undefined && part.keys.length > 0; part = (await parts.next()).value) yield part.keys
      },
      async *open() {
        for (; part !== undefined; part = (await parts.next()).value) yield part.rows
      },
    }
    return await work(cut, part.revision)
  } finally {
    await parts.return()
  }
}

import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { Catalog, type CatalogReads } from '../../cluster/catalog/index.ts'
import type { Group } from '../../replication/groups/index.ts'
import { type Applied, encodeCommand } from '../mvcc/index.ts'

/** The catalog of group 0, whose commands share the log with those on keys. */
export function catalogOf(
  group: Pick<Group<Applied>, 'propose' | 'readBarrier'>,
  core: { readonly catalog: CatalogReads },
  time: Time,
): Catalog {
  return new Catalog(
    {
      applied: core.catalog,
      readBarrier: (options) => group.readBarrier(options),
      async commit(changes, { timeoutMs, accessVersion, guard }) {
        const command = encodeCommand({
          session: undefined,
          accessVersion,
          write: { kind: 'catalog', changes },
        })
        const { result, index } = await group.propose(command, { timeoutMs, guard })
        if (result.result.kind === 'refused') throw new QuorateError(result.result.code, result.result.detail)
        return index
      },
    },
    time,
  )
}

/** What the flags of `quorate backup restore` and `quorate snapshot restore` ask for. */

import { print } from '../../base/terminal/index.ts'
import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { type NewMember, type RestoredMember, reserveDirectory } from '../../server/backup/restore/index.ts'
import type { DirectoryConfig } from '../../server/main/index.ts'
import { readDataNodes } from '../node/data-nodes.ts'
import type { ClientArguments, Flags } from '../shared/client-arguments.ts'
import { rootCredentials } from '../shared/passwords.ts'
import { setAside } from './old-cluster.ts'

const onlyVoter =
  'it is the only voter: for several, restore with --name and --initial-cluster on each machine\n'

const text = { type: 'string' } as const
/** These flags mean the same as for a node. */
const memberFlags = [
  'name',
  'data-dir',
  'initial-cluster',
  'initial-cluster-token',
  'initial-advertise-peer-urls',
]

export const restoreFlags: Flags = {
  ...Object.fromEntries(memberFlags.map((name) => [name, text])),
  'bump-revision': text,
  'mark-compacted': { type: 'boolean' },
  'root-password-file': text,
}

/** Returns the given `memberFlags` and `further` flags as command-line arguments for a node. */
export function memberArguments(args: ClientArguments, further: readonly string[] = []): readonly string[] {
  return [...memberFlags, ...further].flatMap((name) => {
    const value = args.text(name)
    return value === undefined ? [] : [`--${name}=${value}`]
  })
}

/** Calls `restore` for the member of `config`, and prints a line about it. Errors: `flag-invalid`, those of `restore`. */
export async function restoreByFlags(
  args: ClientArguments,
  config: DirectoryConfig,
  restore: (member: NewMember) => Promise<RestoredMember>,
): Promise<void> {
  const passwordFile = args.text('root-password-file')
  const { revision, clusterId } = await restore({
    ...config,
    bumpRevision: bumpRevisionOf(args),
    rootCredentials: passwordFile === undefined ? undefined : (seed) => rootCredentials(passwordFile, seed),
  })
  const member = `member "${config.name}" of the new cluster ${formatId(clusterId)}`
  const names = config.initialCluster.map(({ name }) => name)
  // Restores with different lists of voters all succeed but create different clusters, so the user has to compare the ids.
  const voters =
    names.length > 1 ? `its voters are ${names.join(', ')}: each must show this cluster id\n` : onlyVoter
  print(`restored revision ${revision} into ${config.dataDirectory}, for ${member}\n${voters}`)
}

/** Reserves all directories before the first is filled. After an interruption, two empty members would be a majority. */
export async function reserveCluster(
  args: ClientArguments,
  { directory, backup }: { readonly directory: string; readonly backup: string },
  configs: readonly DirectoryConfig[],
): Promise<void> {
  const aside = args.has('replace') ? await setAside(directory, backup) : undefined
  if (aside !== undefined) print(`moved the old data to ${aside}\n`)
  try {
    // Old data nodes are refused, because they would start with the new cluster.
    const [dataNode] = readDataNodes([`--data-dir=${directory}`], {}).dataNodes
    if (dataNode !== undefined)
      throw new QuorateError('flag-invalid', `${directory} has the data node ${dataNode.name}`)
    for (const config of configs) await reserveDirectory(config.dataDirectory)
  } catch (error) {
    if (!isQuorateError(error, 'flag-invalid')) throw error
    throw new QuorateError(error.code, `${error.message}; --replace moves the old data aside`)
  }
}

/** Returns the value of `--bump-revision`, which needs `--mark-compacted`, or 0. Error `flag-invalid`. */
function bumpRevisionOf(args: ClientArguments): number {
  const bumpRevision = args.count('bump-revision', 0) ?? 0
  if (bumpRevision > 0 === args.has('mark-compacted')) return bumpRevision
  throw new QuorateError('flag-invalid', '--bump-revision and --mark-compacted are needed together')
}

/** Explains what a cluster refuses during an upgrade. The command adds the advice, because the refusing member may be old. */
import { formatId, isQuorateError, QuorateError } from '../../base/util/index.ts'
import { nodeAddressesOf } from '../../sdk/client/index.ts'
import { ownBuild } from '../../server/main/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { atFirstMember, memberList } from '../shared/member-flags.ts'
import { viewOf } from './status.ts'

interface MemberRelease {
  readonly id: string
  readonly name: string
  /** The member's build. Undefined if it is that of this command, or is unknown. */
  readonly otherBuild: string | undefined
}

/** Returns the error. If an upgrade may cure it, its message also names the members that run another build. */
export async function withUpgradeAdvice(args: ClientArguments, error: unknown): Promise<unknown> {
  if (!isQuorateError(error)) return error
  if (error.code !== 'unimplemented' && !error.message.includes('etcdserver: not capable')) return error
  const others = (await releasesOf(args)).filter(({ otherBuild }) => otherBuild !== undefined)
  if (others.length === 0) return error
  const advice = `These members may need an upgrade to the release of this command: ${others.map(textOf).sort().join(', ')}`
  return new QuorateError(error.code, `${error.message}. ${advice}`, { cause: error })
}

/** Returns the names of members, each with its build if that differs from this command's. An unknown id is returned as it is. */
export async function describeMembers(args: ClientArguments, ids: readonly string[]): Promise<string[]> {
  const members = ids.length === 0 ? [] : await releasesOf(args)
  return ids.map((id) =>
    textOf(members.find((member) => member.id === id) ?? { id, name: id, otherBuild: undefined }),
  )
}

function textOf({ name, otherBuild }: MemberRelease): string {
  return otherBuild === undefined ? name : `${name} (runs ${otherBuild})`
}

/** Returns the release of each member, or an empty list if the cluster does not report them. */
async function releasesOf(args: ClientArguments): Promise<readonly MemberRelease[]> {
  const own = ownBuild()
  try {
    const [members, view] = await atFirstMember(args, (client) =>
      Promise.all([memberList(client, false), viewOf(client)]),
    )
    return (view === undefined ? [] : nodeAddressesOf(view)).map(({ id, joined, version, commit }) => {
      const isOther = version !== undefined && (version !== own.version || commit !== own.commit)
      const build = commit === undefined ? version : `${version}, commit ${commit}`
      const name = (joined ?? members.find((member) => member.id === id))?.name || formatId(id)
      return { id: formatId(id), name, otherBuild: isOther ? build : undefined }
    })
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return []
  }
}

import { isQuorateError, QuorateError } from '../../base/util/index.ts'
import {
  decodeMembersResponse,
  decodeMembersViewResponse,
  decodeStatusResponse,
  encodeExpectMemberRequest,
  encodeMemberIdRequest,
  type Member,
  type MembersViewResponse,
  type StatusResponse,
} from '../../etcd/codec/index.ts'
import { hexId, type KeyArguments } from '../shared/key-arguments.ts'
import { callMember } from '../shared/member-flags.ts'
import { printJson, printTable } from '../shared/output.ts'
import { livenessCells, livenessOf } from './member-liveness.ts'
import { activePlacement, placementOf, printPlacement } from './member-placement.ts'
import { drainForRemoval, runDrain } from './placement-commands.ts'

const mebibyte = 1024 * 1024

/** Lists the members, with their liveness as one of them sees it. etcd has no such failure detector. */
export async function runMembers(args: KeyArguments): Promise<void> {
  const [word, name, unexpected] = args.names
  if (word !== 'drain' && (args.has('undo') || args.has('no-wait')))
    throw new QuorateError('flag-invalid', '--undo and --no-wait are flags of members drain')
  if (word !== 'remove' && args.has('force'))
    throw new QuorateError('flag-invalid', '--force is a flag of members remove')
  if (word === undefined) {
    await printMembers(args)
    return
  }
  if (name === undefined || unexpected !== undefined || !['add', 'drain', 'remove'].includes(word))
    throw new QuorateError(
      'flag-invalid',
      'there are: members, members add URL, members drain NAME, members remove NAME',
    )
  if (word === 'drain') return await runDrain(args, name)
  const [path, request] =
    word === 'add'
      ? (['/quorate.Members/Expect', encodeExpectMemberRequest({ peerUrl: name })] as const)
      : ([
          '/etcdserverpb.Cluster/MemberRemove',
          encodeMemberIdRequest({ id: memberId((await drainForRemoval(args, name)) ?? name) }),
        ] as const)
  // Send the change to one member, and never retry it: its outcome can be unknown.
  const { endpoint } = await listMembers(args)
  await callMember(args, endpoint, path, request)
}

function memberId(text: string): bigint {
  if (/^[0-9a-f]{1,16}$/i.test(text)) return BigInt(`0x${text}`)
  throw new QuorateError('flag-invalid', `"${text}" is not the id of a member: 1 to 16 hexadecimal digits`)
}

async function printMembers(args: KeyArguments): Promise<void> {
  const { members, endpoint } = await listMembers(args)
  const view = await viewFrom(args, endpoint)
  const placement = view && (await activePlacement(args))
  const seen = new Map(view?.members.map((member) => [member.id, member]))
  // etcd has neither a failure detector nor data members.
  const all = [...members, ...dataMembersIn(view)]
  const rows = all.map(({ id, name, isLearner, clientUrls, peerUrls }) => ({
    id: hexId(id),
    name,
    votes: !isLearner,
    clientUrls,
    peerUrls,
    ...(view && { state: 'unknown', coordinates: id === view.coordinator, ...livenessOf(seen.get(id)) }),
    ...(placement && placementOf(placement, hexId(id))),
  }))
  if (args.isJson) for (const row of rows) printJson(row)
  else
    printTable(
      [
        ...['ID', 'NAME', 'VOTES', 'CLIENT URLS', 'PEER URLS'],
        ...(view === undefined ? [] : ['STATE', 'SUSPICION', 'ZONE']),
      ],
      rows.map((row, i) => [
        ...[row.id, row.name || undefined, row.votes ? 'yes' : 'no'],
        ...[row.clientUrls.join(), row.peerUrls.join()],
        ...(view === undefined ? [] : livenessCells(seen.get(all[i]?.id ?? 0n), view.coordinator)),
      ]),
    )
  if (placement !== undefined && !args.isJson) printPlacement(placement)
}

/** Prints each member's own status. Error `connection-lost` after the table if one does not respond. */
export async function runStatus(args: KeyArguments): Promise<void> {
  const { members } = await listMembers(args)
  const reports = await Promise.all(
    members.map(async (member) => ({ member, ...(await statusOf(args, member)) })),
  )
  if (args.isJson) {
    for (const { member, status, problem } of reports) printJson(statusJson(member, status, problem))
  } else
    printTable(
      ['NAME', 'ID', 'ROLE', 'VERSION', 'TERM', 'INDEX', 'MIB', 'PROBLEMS'],
      reports.map(({ member, status, problem }) => [
        ...[member.name || undefined, hexId(member.id), roleOf(member, status), status?.version],
        ...[status?.raftTerm, status?.raftAppliedIndex, status && Math.ceil(status.dbSize / mebibyte)],
        [...(status?.errors ?? []), ...(problem === undefined ? [] : [problem])].join('; ') || undefined,
      ]),
    )
  const silent = reports.filter(({ status }) => status === undefined).length
  if (silent > 0)
    throw new QuorateError('connection-lost', `${silent} of ${members.length} members did not answer`)
}

function statusJson(member: Member, status: StatusResponse | undefined, problem: string | undefined): object {
  const common = { id: hexId(member.id), name: member.name, role: roleOf(member, status) }
  if (status === undefined) return { ...common, problems: [problem] }
  const { version, raftTerm: term, raftAppliedIndex: appliedIndex, dbSize: bytes, errors: problems } = status
  return { ...common, version, term, appliedIndex, bytes, problems }
}

function roleOf(member: Member, status: StatusResponse | undefined): string | undefined {
  if (member.isLearner) return 'learner'
  if (status === undefined) return undefined
  return status.leader === member.id ? 'leader' : 'follower'
}

async function statusOf(
  args: KeyArguments,
  member: Member,
): Promise<{ status?: StatusResponse; problem?: string }> {
  const [url] = member.clientUrls
  if (url === undefined) return { problem: 'has not started yet' }
  try {
    const response = await callMember(args, url, '/etcdserverpb.Maintenance/Status')
    return { status: decodeStatusResponse(response) }
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return { problem: error.message }
  }
}

/** Data members have neither a vote nor the log, so etcd's MemberList omits them. */
function dataMembersIn(view: MembersViewResponse | undefined): readonly Member[] {
  return (view?.members ?? []).flatMap(({ id, entries }) => {
    const told = new Map(entries.map(({ name, value }) => [name, value]))
    const [name, peers] = [told.get('name'), told.get('peers')]
    if (name === undefined || peers === undefined) return []
    return [{ id, name, isLearner: true, clientUrls: [], peerUrls: peers.split(',') }]
  })
}

/** Tries the endpoints in turn until one responds. */
async function listMembers(
  args: KeyArguments,
): Promise<{ readonly members: readonly Member[]; readonly endpoint: string }> {
  let failure: unknown
  for (const endpoint of args.endpoints) {
    try {
      const response = await callMember(args, endpoint, '/etcdserverpb.Cluster/MemberList')
      return { members: decodeMembersResponse(response).members, endpoint }
    } catch (error) {
      failure = error
    }
  }
  throw failure
}

/** Undefined if the member runs etcd or an older version. */
async function viewFrom(args: KeyArguments, endpoint: string): Promise<MembersViewResponse | undefined> {
  try {
    return decodeMembersViewResponse(await callMember(args, endpoint, '/quorate.Members/View'))
  } catch (error) {
    if (!isQuorateError(error, 'unimplemented')) throw error
    return undefined
  }
}

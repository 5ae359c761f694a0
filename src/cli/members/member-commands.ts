import { printMessage } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import {
  encodeExpectMemberRequest,
  encodeMemberIdRequest,
  type Member,
  type MembersViewResponse,
} from '../../etcd/codec/index.ts'
import { viewOf } from '../inspect/status.ts'
import type { Flags } from '../shared/client-arguments.ts'
import { hexId, type KeyArguments } from '../shared/key-arguments.ts'
import {
  atFirstMember,
  callMember,
  findEndpoint,
  findEndpointBeside,
  memberList,
} from '../shared/member-flags.ts'
import { byName, printJson, printLine, printTable } from '../shared/output.ts'
import { runCanStop } from './can-stop.ts'
import { buildOf, livenessCells, livenessOf } from './member-liveness.ts'
import { activePlacement, placementOf, printPlacement } from './member-placement.ts'
import { drainForRemoval, runDrain } from './placement-commands.ts'
import { requestRemoval } from './removal.ts'
import { memberNamed, runAddVoter, runMoveLeader, runPromote, runUpdate } from './voter-commands.ts'

const wordsOfFlags = {
  undo: 'drain',
  'no-wait': 'drain',
  force: 'remove',
  learner: 'add-voter',
  wait: 'can-stop',
}

/** The flags of `members`. `--peer-urls` is etcdctl's flag, and is parsed only to reject it with advice. */
export const membersFlags: Flags = {
  ...Object.fromEntries(Object.keys(wordsOfFlags).map((flag) => [flag, { type: 'boolean' }])),
  wait: { type: 'string' },
  'peer-urls': { type: 'string' },
}

const commands = new Map<string, (args: KeyArguments) => Promise<void>>([
  ['add', runAdd],
  ['add-voter', runAddVoter],
  ['promote', runPromote],
  ['update', runUpdate],
  ['move-leader', runMoveLeader],
  ['drain', (args) => runDrain(args, args.exactly('drain', 'NAME')[1] ?? '')],
  ['can-stop', runCanStop],
  ['remove', runRemove],
])
const voterAdvice = 'A member with a vote needs "quorate members add-voter NAME PEER_URL"'

export async function runMembers(args: KeyArguments): Promise<void> {
  const [word] = args.names
  if (args.text('peer-urls') !== undefined)
    throw new QuorateError('flag-invalid', `the peer URL is an argument, not a flag. ${voterAdvice}`)
  for (const [flag, own] of Object.entries(wordsOfFlags)) {
    if ((args.has(flag) || args.text(flag) !== undefined) && word !== own)
      throw new QuorateError('flag-invalid', `--${flag} is a flag of members ${own}`)
  }
  const run = word === undefined || word === 'list' ? printMembers : commands.get(word)
  if (run !== undefined) return await run(args)
  const known = [...commands.keys()].join(', ')
  throw new QuorateError('flag-invalid', `unknown command "members ${word}"; there are: ${known}`)
}

async function runAdd(args: KeyArguments): Promise<void> {
  const [, peerUrl, unexpected] = args.names
  if (peerUrl === undefined || unexpected !== undefined)
    throw new QuorateError(
      'flag-invalid',
      `members add takes the peer URL of a node without a vote. ${voterAdvice}`,
    )
  await callMember(
    args,
    await findEndpoint(args),
    '/quorate.Members/Expect',
    encodeExpectMemberRequest({ peerUrl }),
  )
  if (process.stderr.isTTY)
    printMessage(`That node may now start with --join, and gets no vote. ${voterAdvice}.\n`)
}

async function runRemove(args: KeyArguments): Promise<void> {
  const [, name = ''] = args.exactly('remove', 'NAME')
  const drained = await drainForRemoval(args, name)
  const { members, view } = await readMembers(args)
  const all = [...members, ...dataMembersIn(view)]
  // An id goes to the server even if it is not in this list, which may be stale.
  const isId = /^[0-9a-f]{1,16}$/i.test(name) && all.every((member) => member.name !== name)
  const id = drained !== undefined || isId ? BigInt(`0x${drained ?? name}`) : memberNamed(all, name).id
  const endpoint = await findEndpointBeside(args, id)
  const request = encodeMemberIdRequest({ id })
  await requestRemoval(() => callMember(args, endpoint, '/etcdserverpb.Cluster/MemberRemove', request))
  if (!args.isJson) printLine(`${name} is removed`)
}

/** Lists the members, with their liveness as one of them sees it. etcd has no such failure detector. */
async function printMembers(args: KeyArguments): Promise<void> {
  if (args.names.length > 0) args.exactly('list')
  const { members, view } = await readMembers(args)
  const placement = view && (await activePlacement(args))
  const seen = new Map(view?.members.map((member) => [member.id, member]))
  const all = [...members.toSorted(byName), ...dataMembersIn(view).toSorted(byName)]
  const rows = all.map(({ id, name, isLearner, clientUrls, peerUrls }) => ({
    id: hexId(id),
    name,
    votes: !isLearner,
    clientUrls,
    peerUrls,
    ...(view && { state: 'unknown', coordinates: id === view.coordinator, ...livenessOf(seen.get(id)) }),
    ...(placement && placementOf(placement, hexId(id))),
    ...buildOf(seen.get(id)),
  }))
  if (args.isJson) for (const row of rows) printJson(row)
  else
    printTable(
      [
        ...['ID', 'NAME', 'VOTES', 'CLIENT URLS', 'PEER URLS'],
        ...(view === undefined ? [] : ['STATE', 'SUSPICION', 'ZONE', 'VERSION', 'COMMIT']),
      ],
      rows.map((row, i) => [
        ...[row.id, row.name || undefined, row.votes ? 'yes' : 'no'],
        ...[row.clientUrls.join(), row.peerUrls.join()],
        ...(view === undefined ? [] : livenessCells(seen.get(all[i]?.id ?? 0n), view.coordinator)),
        ...(view === undefined ? [] : [row.quorateVersion ?? 'unknown', row.quorateCommit ?? 'unknown']),
      ]),
    )
  if (placement !== undefined && !args.isJson) printPlacement(placement)
}

/** Data members have neither a vote nor the log, so etcd's MemberList omits them. */
function dataMembersIn(view: MembersViewResponse | undefined): readonly Member[] {
  return (view?.members ?? []).flatMap(({ id, entries }) => {
    const advertised = new Map(entries.map(({ name, value }) => [name, value]))
    const [name, peers] = [advertised.get('name'), advertised.get('peers')]
    if (name === undefined || peers === undefined) return []
    const clientUrls = advertised.get('clients')?.split(',') ?? []
    return [{ id, name, isLearner: true, clientUrls, peerUrls: peers.split(',') }]
  })
}

function readMembers(
  args: KeyArguments,
): Promise<{ readonly members: readonly Member[]; readonly view: MembersViewResponse | undefined }> {
  return atFirstMember(args, async (client) => ({
    members: await memberList(client, false),
    view: await viewOf(client),
  }))
}

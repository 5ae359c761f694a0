/** Changes of the voters. Each goes to one member that has a majority, and is not repeated if its outcome is unknown. */

import { setTimeout as sleep } from 'node:timers/promises'
import { printMessage } from '../../base/terminal/index.ts'
import { emptyBytes, isQuorateError, present, QuorateError } from '../../base/util/index.ts'
import {
  decodeMemberAddResponse,
  decodeStatusResponse,
  encodeMemberAddRequest,
  encodeMemberIdRequest,
  encodeMemberUpdateRequest,
  encodeMoveLeaderRequest,
  type Member,
} from '../../etcd/codec/index.ts'
import { invalid } from '../shared/client-arguments.ts'
import { hexId, type KeyArguments } from '../shared/key-arguments.ts'
import { callMember, clientUrlOf, withMember } from '../shared/member-flags.ts'
import { printJson, printLine, printResult } from '../shared/output.ts'

const pollMs = 500

export async function runAddVoter(args: KeyArguments): Promise<void> {
  const [, name = '', urls = ''] = args.exactly('add-voter', 'NAME', 'PEER_URL')
  const [peerUrls, isLearner] = [peerUrlsOf(urls), args.has('learner')]
  if (!/^[^\s,=:/]+$/.test(name))
    throw invalid(`"${name}" is no name for a member: it has a space or one of , = : /`)
  const { member, members } = await withMember(args, async (client, known) => {
    if (known.some((other) => other.name === name)) throw invalid(`a member is called ${name} already`)
    const request = encodeMemberAddRequest({ peerUrls, isLearner })
    return decodeMemberAddResponse(await client.call('/etcdserverpb.Cluster/MemberAdd', request))
  })
  const { id } = present(member, 'the response has the new member')
  warnOfScheme(id, peerUrls, members)
  // A member that has never started has no name yet.
  const initialCluster = members
    .flatMap((each) =>
      each.peerUrls.map((url) => `${each.id === id ? name : each.name || hexId(each.id)}=${url}`),
    )
    .join()
  if (args.isJson) return printJson({ id: hexId(id), name, peerUrls, isLearner, initialCluster })
  printLine(
    `added ${isLearner ? 'learner' : 'voter'} ${hexId(id)}. Start it with no data, its client addresses, and these flags:`,
  )
  printLine(`  --name ${name} --listen-peer-urls ${peerUrls.join()} --initial-cluster-state existing \\`)
  printLine(`  --initial-cluster ${initialCluster}`)
  if (isLearner) printLine(`Then give it its vote: quorate members promote ${name}`)
}

/** Warns if the new member's scheme differs from that of all others. A cluster can mix both, so it is no error. */
function warnOfScheme(id: bigint, peerUrls: readonly string[], members: readonly Member[]): void {
  const schemeOf = (url: string): string => (url.startsWith('https:') ? 'https' : 'http')
  const [usual, second] = new Set(
    members.flatMap((each) => (each.id === id ? [] : each.peerUrls.map(schemeOf))),
  )
  if (usual === undefined || second !== undefined || peerUrls.every((url) => schemeOf(url) === usual)) return
  const corrected = new Set(peerUrls.map((url) => url.replace(/^https?/, usual)))
  const effect =
    usual === 'https' ? 'would send this one all data without TLS' : 'need certificates to reach this one'
  printMessage(
    `quorate: warning: the other members have ${usual} URLs, and ${effect}. To give it their scheme, run: ` +
      `quorate members update ${hexId(id)} ${[...corrected].join()}\n`,
  )
}

/** Waits until the learner has caught up, at most for the timeout. */
export async function runPromote(args: KeyArguments): Promise<void> {
  const [, name = ''] = args.exactly('promote', 'NAME')
  const endMs = performance.now() + args.timeoutMs
  await withMember(args, async (client, members) => {
    const { id, isLearner } = memberNamed(members, name)
    for (let isVoter = !isLearner; !isVoter;) {
      try {
        await client.call('/etcdserverpb.Cluster/MemberPromote', encodeMemberIdRequest({ id }))
        isVoter = true
      } catch (error) {
        const isBehind = isQuorateError(error) && error.message.includes('in sync with leader')
        if (!isBehind || performance.now() >= endMs) throw error
        await sleep(pollMs)
      }
    }
    printResult(args, `${name} is a voter`, { id: hexId(id), votes: true })
  })
}

export async function runUpdate(args: KeyArguments): Promise<void> {
  const [, name = '', urls = ''] = args.exactly('update', 'NAME', 'PEER_URL')
  const peerUrls = peerUrlsOf(urls)
  await withMember(args, async (client, members) => {
    const { id } = memberNamed(members, name)
    await client.call('/etcdserverpb.Cluster/MemberUpdate', encodeMemberUpdateRequest({ id, peerUrls }))
    printResult(args, `the others now reach ${name} at ${peerUrls.join()}`, { id: hexId(id), peerUrls })
  })
}

/** Transfers the leadership. The request goes to the current leader, because no other member accepts it. */
export async function runMoveLeader(args: KeyArguments): Promise<void> {
  const [, name = ''] = args.exactly('move-leader', 'NAME')
  await withMember(args, async (client, members) => {
    const { id, isLearner } = memberNamed(members, name)
    if (isLearner) throw invalid(`${name} is a learner: promote it first`)
    const { leader, header } = decodeStatusResponse(
      await client.call('/etcdserverpb.Maintenance/Status', emptyBytes),
    )
    const leading = members.find((member) => member.id === leader)
    const url = leading && clientUrlOf(args, leading)
    const [path, request] = [
      '/etcdserverpb.Maintenance/MoveLeader',
      encodeMoveLeaderRequest({ targetId: id }),
    ]
    if (leader !== id)
      await (leader === header?.memberId || url === undefined
        ? client.call(path, request)
        : callMember(args, url, path, request))
    printResult(args, `${name} is the leader`, { id: hexId(id), role: 'leader' })
  })
}

/** Finds a member by id or name. An id wins, because names need not be unique. Error: `flag-invalid`. */
export function memberNamed(members: readonly Member[], name: string): Member {
  const byId = members.filter(({ id }) => hexId(id) === name.toLowerCase().replace(/^0+/, ''))
  const [found, other] =
    byId.length > 0 ? byId : members.filter((member) => member.name === name && name !== '')
  if (other !== undefined) throw invalid(`several members are called "${name}": give an id`)
  if (found !== undefined) return found
  const known = members.map((member) => member.name || `${hexId(member.id)} (no name before its start)`)
  throw invalid(`there is no member "${name}"; there are: ${known.join(', ')}`)
}

/** Parses peer URLs. The scheme is required, because it says whether the members use TLS. */
function peerUrlsOf(text: string): readonly string[] {
  const urls = text.split(',').map((url) => url.trim().replace(/\/$/, ''))
  const wrong = urls.find((url) => !/^https?:\/\/[^/]+:\d+$/.test(url))
  if (wrong === undefined) return urls
  throw new QuorateError('address-invalid', `"${wrong}" is no peer URL such as http://10.0.0.4:2380`)
}

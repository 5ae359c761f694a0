import type { GrpcMethod } from '../../net/grpc/index.ts'
import {
  decodeCampaignRequest,
  decodeLeaderRequest,
  decodeProclaimRequest,
  decodeResignRequest,
  encodeCampaignResponse,
  encodeHeaderResponse,
  encodeLeaderResponse,
  eventType,
  type KeyValue,
  type LeaderKey,
  plainWatchRequest,
  type ResponseHeader,
  watchFilter,
} from '../codec/index.ts'
import {
  becomeOwner,
  defaultTtl,
  headerOf,
  isCreatedAt,
  leaveLine,
  lineOf,
  ownerOf,
  plainError,
  putOf,
  ReportedClaims,
} from './contenders.ts'
import { InnerCalls, type InnerMethods, type InnerWatch, withInnerCalls } from './inner-calls.ts'
import type { LeaderMonitor } from './leader-monitor.ts'
import { readRules, streaming } from './methods.ts'
import { type ResponseStream, serverStreaming } from './response-stream.ts'

const notLeaderText = 'election: not leader'

/**
 * v3electionpb.Election. The leader is the owner of a line of contenders, and the value of its key is what it proclaims.
 */
export function electionService(methods: InnerMethods, monitor: LeaderMonitor): [string, GrpcMethod][] {
  const service = '/v3electionpb.Election'
  const reported = new ReportedClaims()
  const open = serverStreaming((request, responses) => {
    const calls = new InnerCalls(methods, responses.call)
    responses.whenClosed(() => calls.cancel())
    return observe(calls, decodeLeaderRequest(request).name, responses)
  })
  return [
    [`${service}/Campaign`, withInnerCalls(methods, (calls, request) => campaign(calls, reported, request))],
    [`${service}/Proclaim`, withInnerCalls(methods, proclaim)],
    [`${service}/Leader`, withInnerCalls(methods, leader)],
    [`${service}/Observe`, { ...streaming(methods.node, readRules, monitor, open), isEndless: true }],
    [`${service}/Resign`, withInnerCalls(methods, resign)],
  ]
}

/** Resolves when the client is the leader. As in etcd, the header has the revision at which it entered the line, not won. */
async function campaign(
  calls: InnerCalls,
  reported: ReportedClaims,
  request: Uint8Array,
): Promise<Uint8Array> {
  const { own } = await becomeOwner(calls, reported, decodeCampaignRequest(request), notLeaderText)
  const { name, key, createRevision: rev, lease, header } = own
  return encodeCampaignResponse({ header, leader: { name, key, rev, lease } })
}

/** Changes the value of a contender. */
async function proclaim(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const message = decodeProclaimRequest(request)
  const { key, rev, lease: given } = givenLeader(message.leader)
  const lease = given === 0n ? await calls.grantLease(defaultTtl) : given
  const response = await calls.transact({
    compare: [isCreatedAt(key, rev)],
    success: [putOf(key, message.value, lease)],
    failure: [],
  })
  if (!response.succeeded) throw plainError(notLeaderText)
  return encodeHeaderResponse({ header: headerOf(response) })
}

async function leader(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const { header, kvs } = await calls.range(ownerOf(decodeLeaderRequest(request).name))
  const [kv] = kvs
  if (kv === undefined) throw plainError('election: no leader')
  return encodeLeaderResponse({ header, kv })
}

/** Deletes the key of a contender. Succeeds also if the key is gone already. */
async function resign(calls: InnerCalls, request: Uint8Array): Promise<Uint8Array> {
  const { key, rev } = givenLeader(decodeResignRequest(request).leader)
  return encodeHeaderResponse({ header: await leaveLine(calls, { key, createRevision: rev }) })
}

function givenLeader(given: LeaderKey | undefined): LeaderKey {
  if (given === undefined) throw plainError('"leader" field must be provided')
  return given
}

/**
 * Sends the current leader with its value, and then each change. Leaders that were replaced before they could be read are left
 * out.
 */
async function observe(calls: InnerCalls, name: Uint8Array, responses: ResponseStream): Promise<void> {
  const send = (header: ResponseHeader | undefined, kv: KeyValue): Promise<void> =>
    responses.send(encodeLeaderResponse({ header, kv }))
  while (!responses.isClosed) {
    const response = await calls.range(ownerOf(name))
    const startRevision = headerOf(response).revision + 1
    const [current] = response.kvs
    if (current === undefined) {
      const { key, rangeEnd } = lineOf(name)
      const watch = calls.watch([
        { ...plainWatchRequest, key, rangeEnd, startRevision, filters: [watchFilter.noDelete] },
      ])
      await watch.next().finally(() => watch.close())
      continue
    }
    await send(response.header, current)
    const watch = calls.watch([{ ...plainWatchRequest, key: current.key, startRevision }])
    try {
      await followLeader(watch, send)
    } finally {
      watch.close()
    }
  }
}

/** Sends the values of a leader until its key is deleted. */
async function followLeader(
  watch: InnerWatch,
  send: (header: ResponseHeader | undefined, kv: KeyValue) => Promise<void>,
): Promise<void> {
  for (;;) {
    const response = await watch.next()
    if (response === undefined) return
    for (const { type, kv } of response.events) {
      if (type === eventType.delete || kv === undefined) return
      await send(response.header, kv)
    }
  }
}

import { sleep } from '../../base/io/index.ts'
import { createNodeTime } from '../../base/platform/index.ts'
import { print } from '../../base/terminal/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { decodeLeaseLeasesResponse } from '../../etcd/codec/index.ts'
import type { CallOptions } from '../../sdk/api/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import { wholeSeconds } from '../shared/client-arguments.ts'
import { hexId, type KeyArguments, shownText } from '../shared/key-arguments.ts'
import { callMember, findEndpoint } from '../shared/member-flags.ts'
import { onStop, printJson, printLine, printTable } from '../shared/output.ts'

const renewalsPerTtl = 3

const callOptions = ({ timeoutMs }: KeyArguments): CallOptions => ({ timeoutMs })

export async function runGrant(client: Client, args: KeyArguments): Promise<void> {
  const [text = ''] = args.exactly('TTL')
  const ttlSeconds = wholeSeconds('the TTL of the lease', text)
  const id = hexId(await client.grantLease(ttlSeconds, callOptions(args)))
  if (args.isJson) printJson({ id, ttlSeconds })
  else print(`${id}\n`)
}

export async function runRevoke(client: Client, args: KeyArguments): Promise<void> {
  const id = args.leaseId(args.key)
  await client.revokeLease(id, callOptions(args))
  if (args.isJson) printJson({ id: hexId(id) })
}

/** Renews the lease until the user stops it. */
export async function runKeep(client: Client, args: KeyArguments): Promise<void> {
  const id = args.leaseId(args.key)
  const stop = new AbortController()
  onStop(() => stop.abort())
  const time = createNodeTime()
  while (!stop.signal.aborted) {
    const { ttlSeconds } = await client.renewLease(id, callOptions(args))
    if (args.isJson) printJson({ id: hexId(id), ttlSeconds })
    else print(`${hexId(id)} renewed for ${ttlSeconds} s\n`)
    if (args.has('once')) return
    await sleep(time, (ttlSeconds * 1_000) / renewalsPerTtl, stop.signal)
  }
}

export async function runShow(client: Client, args: KeyArguments): Promise<void> {
  const id = args.leaseId(args.key)
  const lease = await client.getLease(id, callOptions(args))
  if (lease === undefined) throw new QuorateError('lease-not-found', `there is no lease ${hexId(id)}`)
  const { ttlSeconds, remainingSeconds } = lease
  const keys = lease.keys.map(shownText)
  if (args.isJson) {
    printJson({ id: hexId(id), ttlSeconds, remainingSeconds, keys })
    return
  }
  print(`lease ${hexId(id)}: ends in ${remainingSeconds} of ${ttlSeconds} s\n`)
  for (const key of keys) printLine(`  ${key}`)
}

export async function runList(client: Client, args: KeyArguments): Promise<void> {
  const response = await callMember(args, await findEndpoint(args), '/etcdserverpb.Lease/LeaseLeases')
  const leases = await Promise.all(
    decodeLeaseLeasesResponse(response).leases.map(({ id }) => client.getLease(id, callOptions(args))),
  )
  const rows = leases.flatMap((lease) => {
    if (lease === undefined) return []
    const { ttlSeconds, remainingSeconds, keys } = lease
    return [{ id: hexId(lease.id), ttlSeconds, remainingSeconds, keys: keys.length }]
  })
  if (args.isJson) for (const row of rows) printJson(row)
  else printTable(['ID', 'TTL', 'LEFT', 'KEYS'], rows.map(Object.values))
}

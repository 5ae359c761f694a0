import { QuorateError } from '../../base/util/index.ts'
import { AclDirectory, authorize } from '../../cluster/auth/index.ts'
import { type GrpcCall, type GrpcMethod, guardOf } from '../../net/grpc/index.ts'
import { decodeTransactRequest, encodeTransactResponse, type TransactRequest } from '../codec/index.ts'
import { currentAccessVersion } from '../mvcc/index.ts'
import { awaitPermissions, checkUser, checkWrite } from './access.ts'
import { checkedTransaction, transactionResponse } from './kv.ts'
import { headerAt, sessionOf, unary, waitOptions, writeRules } from './methods.ts'
import type { AttachedRecord, EtcdNode } from './node.ts'
import { checkReadsOfWrite } from './transaction-reads.ts'

/** quorate.Records of docs/quorate.proto: transactions that change keys and append records to topics. */
export function recordsService(node: EtcdNode): [string, GrpcMethod][] {
  const acls = new AclDirectory(node.core.catalog)
  const method = unary(node, writeRules, (bytes, call) => transact(node, acls, bytes, call))
  return [
    ['/quorate.Records/Transact', method],
    ['/quorate.Records/TransactTimed', method],
  ]
}

async function transact(
  node: EtcdNode,
  acls: AclDirectory,
  bytes: Uint8Array,
  call: GrpcCall,
): Promise<Uint8Array> {
  const guard = guardOf(node.time, call)
  const { txn, records } = decodeTransactRequest(bytes)
  const transaction = checkedTransaction(txn ?? { compare: [], success: [], failure: [] }, node.options)
  const accessVersion = (): number | undefined => {
    checkWrite(node, call, transaction)
    checkTopics(node, acls, call, new Set(records.map(({ topic }) => topic)))
    return currentAccessVersion(node.core.catalog)
  }
  await awaitPermissions(node)
  accessVersion()
  if (node.transact === undefined) throw new QuorateError('unimplemented', 'this member has no topics')
  if (sessionOf(call.metadata) !== undefined)
    throw new QuorateError(
      'invalid-argument',
      'Transact takes no session: put a compare into the transaction',
    )
  const options = {
    ...waitOptions(node, call),
    commandBytesMax: node.options.requestBytesMax,
    accessVersion,
    guard,
  }
  await checkReadsOfWrite(node, call, transaction)
  const done = await node.transact(transaction, attachedRecords(records), options)
  return encodeTransactResponse({
    txn: transactionResponse(headerAt(node, done.revision), done.result),
    records: done.records.map(({ partition, offset = -1 }) => ({ partition, offset })),
  })
}

/** Throws unless the client may write to all these topics, by Kafka's ACL rules. */
function checkTopics(node: EtcdNode, acls: AclDirectory, call: GrpcCall, topics: ReadonlySet<string>): void {
  checkUser(node, call, (control, user) => {
    const source = { users: control, rules: () => acls.at(control.version) }
    const permissions = authorize(source, { user, host: hostOf(call) })
    for (const topic of topics) {
      if (!permissions.allows('write', 'topic', topic))
        throw new QuorateError('permission-denied', `no permission to write to the topic ${topic}`)
    }
  })
}

export function hostOf({ peer }: GrpcCall): string {
  return peer.replace(/:\d*$/, '')
}

export function attachedRecords(records: TransactRequest['records']): AttachedRecord[] {
  return records.map(({ headers, timestamp, ...record }) => ({
    ...record,
    ...(timestamp !== undefined && { timestamp }),
    headers: headers.map(({ name: key, value }) => ({ key, value })),
  }))
}

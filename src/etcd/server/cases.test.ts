// The services as clients see them. The cases in testdata/etcd_*.txt also run against a real etcd
// (tools/compare-with-etcd.ts). Those in testdata/quorate_*.txt control the cluster and the clock, or test additions of
// Quorate.

import { type EtcdApi, openEtcdApi, PendingCall, settle } from '../../../test/support/etcd-api.ts'
import { type CaseStream, createCaseHandler } from '../../../test/support/etcd-cases.ts'
import { openTestCore } from '../../../test/support/etcd-core.ts'
import { encodeText } from '../../../test/support/etcd-text.ts'
import { type CaseCommand, runTestdata } from '../../../test/support/testdata.ts'
import { type ErrorCode, errorCodes } from '../../base/util/index.ts'
import { grpcStatus, type Metadata } from '../../net/grpc/index.ts'

runTestdata('src/etcd/server/testdata', () => {
  const api = openEtcdApi(openTestCore())
  const open = (path: string, metadata: Metadata): CaseStream => {
    const method = api.services.get(path)
    return method?.kind === 'unary' ? new PendingCall(method, { path, metadata }) : api.open(path, metadata)
  }
  return createCaseHandler({ call: api.call, open, settle }, (command) => control(api, command))
})

/** Commands that only the quorate_*.txt cases use. */
async function control(api: EtcdApi, { name, args }: CaseCommand): Promise<string | undefined> {
  const [first = '', second = ''] = args
  switch (name) {
    case 'advance':
      await api.time.advance(Number(first))
      return ''
    case 'leader':
      api.group.leader = first === 'none' ? 0n : first === 'self' ? api.group.nodeId : 0xb2n
      return ''
    case 'learner':
      api.group.isLearner = first === 'true'
      return ''
    case 'fail':
      if (second === '') api.group.failures.clear()
      else api.group.failures.set(first, second as ErrorCode)
      return ''
    case 'calls':
      return api.group.calls.splice(0).join(' ')
    case 'alarm':
      api.alarms.push({ memberId: 0xa1n, kind: first === 'noSpace' ? 'noSpace' : 'corrupt' })
      return ''
    case 'errors':
      return (await Promise.all(errorCodes.map((code) => errorRow(api, code)))).join('\n')
    case 'tick': {
      const commands = api.core.leaderTasks.tick(api.time.monotonicMs())
      for (const command of commands) api.group.apply(command)
      return `${commands.length} commands`
    }
    case 'maintain': {
      let slices = 0
      while (api.core.maintain()) slices++
      return slices > 0 ? 'done' : 'nothing to do'
    }
    default:
      return undefined
  }
}

async function errorRow(api: EtcdApi, code: ErrorCode): Promise<string> {
  api.group.failures.set('propose', code)
  const response = api.call('/etcdserverpb.KV/Put', encodeText('PutRequest', '{key: a}'))
  api.group.failures.clear()
  const { error } = await response
  const status = Object.entries(grpcStatus).find(([, number]) => number === error?.status)?.[0]
  return `${code}: ${status} "${error?.message}" outcome ${error?.trailers.get('quorate-outcome')}`
}

import type {
  AlterClientQuotasRequest,
  AlterClientQuotasRequestEntry,
  AlterClientQuotasResponse,
  AlterClientQuotasResponseEntry,
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../codec/index.ts'
import { applyOperations, entityOf, filterProblem, isMatch, readEntity } from '../quotas/index.ts'
import { type Failure, failureOf, none } from '../requests/index.ts'
import type { Call, Handler } from './call.ts'
import { changeEach } from './changes.ts'

const alterTimeoutMs = 30_000

export const describeClientQuotas: Handler<DescribeClientQuotasRequest, DescribeClientQuotasResponse> = {
  async handle({ broker }, request) {
    const problem = filterProblem(request)
    if (problem !== undefined) return refused(problem)
    const quotas = [...broker.clientQuotas()].filter(([clients]) => isMatch(clients, request))
    const entries = quotas.map(([clients, quota]) => ({
      entity: entityOf(clients),
      values: Object.entries(quota).map(([key, value]) => ({ key, value: Number(value) })),
    }))
    return { throttleTimeMs: 0, errorCode: none.errorCode, errorMessage: none.text, entries }
  },
  fail: (_, failure) => refused(failure),
}

function refused({ errorCode, text }: Failure): DescribeClientQuotasResponse {
  return { throttleTimeMs: 0, errorCode, errorMessage: text, entries: undefined }
}

export const alterClientQuotas: Handler<AlterClientQuotasRequest, AlterClientQuotasResponse> = {
  async handle(call, request) {
    const entries = await changeEach(call, request.entries, {
      change: async (entry) => altered(entry, await alter(call, entry, request.validateOnly)),
      timedOut: altered,
    })
    return { throttleTimeMs: 0, entries }
  },
  fail: ({ entries }, failure) => ({
    throttleTimeMs: 0,
    entries: entries.map((entry) => altered(entry, failure)),
  }),
}

function altered(
  { entity }: AlterClientQuotasRequestEntry,
  { errorCode, text }: Failure,
): AlterClientQuotasResponseEntry {
  return { errorCode, errorMessage: text, entity }
}

async function alter(
  { broker, guard }: Call,
  { entity, ops }: AlterClientQuotasRequestEntry,
  validateOnly: boolean,
): Promise<Failure> {
  const clients = readEntity(entity)
  if (typeof clients !== 'string') return clients
  // Whether an operation is valid does not depend on the quota before it.
  const first = applyOperations(clients, {}, ops)
  if (isFailure(first)) return first
  if (validateOnly) return none
  try {
    await broker.configureClientQuota(
      clients,
      (quota) => {
        const changed = applyOperations(clients, quota, ops)
        return isFailure(changed) ? quota : changed
      },
      alterTimeoutMs,
      guard,
    )
    return none
  } catch (error) {
    return failureOf(error, true)
  }
}

function isFailure(value: Readonly<Record<string, string>> | Failure): value is Failure {
  return typeof value.errorCode === 'number'
}

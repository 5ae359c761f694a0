import { createHmac } from 'node:crypto'
import { runTestdata } from '../../../test/support/testdata.ts'
import { utf8Encode } from '../../base/util/index.ts'
import { addressProblem, urlProblem } from './endpoint-guard.ts'
import { parseIpNetwork } from './ip-address.ts'
import { nextStep, type Outcome } from './retry-rules.ts'
import { keysFromSecrets, secretsProblem, signedHeaders } from './signature.ts'

runTestdata('src/kafka/webhook-rules/testdata', () => ({ name, args }) => {
  const fields = new Map(args.map((arg) => [arg.split('=', 1)[0] ?? '', arg.slice(arg.indexOf('=') + 1)]))
  const number = (field: string, fallback: number): number => Number(fields.get(field) ?? fallback)
  switch (name) {
    case 'url':
      return urlProblem(args.join(' ')) ?? 'accepted'
    case 'address': {
      const allowed = (fields.get('allowed') ?? '').split(',').flatMap((text) => parseIpNetwork(text) ?? [])
      return addressProblem(args[0] ?? '', allowed) ?? 'accepted'
    }
    case 'network':
      return parseIpNetwork(args[0] ?? '') === undefined ? 'refused' : 'accepted'
    case 'attempt': {
      const retryAfter = fields.get('retry-after')?.replaceAll('_', ' ')
      const response: Outcome = fields.has('status')
        ? { status: number('status', 0), retryAfter }
        : { problem: 'no answer' }
      const settings = { attemptsMax: number('of', 12), backoffMs: 1_000, backoffMsMax: 3_600_000 }
      const nowMs = Date.UTC(2026, 1, 28, 23, 59, 50)
      return JSON.stringify(
        nextStep(response, number('number', 1), settings, { random: number('random', 0), nowMs }),
      )
    }
    case 'secret':
      return secretsProblem(args[0] ?? '') ?? 'accepted'
    case 'sign': {
      const keys = keysFromSecrets(fields.get('secrets') ?? '') ?? []
      const body = utf8Encode((fields.get('body') ?? '').replaceAll('_', ' '))
      const hmac = (key: Uint8Array, message: Uint8Array) =>
        createHmac('sha256', key).update(message).digest()
      const headers = signedHeaders(fields.get('id') ?? '', number('time', 0), body, keys, hmac)
      return Object.entries(headers)
        .map(([header, value]) => `${header}: ${value}`)
        .join('\n')
    }
    default:
      throw new Error(`unknown command ${name}`)
  }
})

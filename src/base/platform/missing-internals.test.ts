import assert from 'node:assert/strict'
import { Socket } from 'node:net'
import test from 'node:test'
import { createServer } from 'node:tls'
import type { Logger } from '../io/index.ts'
import { trustIntermediates } from './certificate-trust.ts'
import { shareReads } from './shared-reads.ts'

function recordingLogger(): Logger & { lines: string[] } {
  const lines: string[] = []
  return { lines, log: (level, event, fields) => lines.push(`${level} ${event}: ${fields?.effect}`) }
}

test('each missing internal is logged once', () => {
  const logger = recordingLogger()
  for (let i = 0; i < 2; i++) {
    // A socket has no handle before it connects.
    assert.equal(
      shareReads(new Socket(), () => undefined, logger),
      false,
    )
    trustIntermediates(Object.assign(createServer(), { _sharedCreds: undefined }), logger)
  }
  assert.deepEqual(logger.lines, [
    'warn node-internal-missing: each read from a socket allocates a buffer, which is slower',
    'warn node-internal-missing: an intermediate CA is trusted only together with its root',
  ])
})

test('a destroyed socket and a TLS server of this Node cause no warning', () => {
  const logger = recordingLogger()
  assert.equal(
    shareReads(new Socket().destroy(), () => undefined, logger),
    false,
  )
  trustIntermediates(createServer(), logger)
  assert.deepEqual(logger.lines, [])
})

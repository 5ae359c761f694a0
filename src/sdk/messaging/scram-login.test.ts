import assert from 'node:assert/strict'
import test from 'node:test'
import { emptyBytes, isQuorateError, utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { scramLogin } from './scram-login.ts'

// The example of RFC 7677, section 3.
const nonce = 'rOprNGfwEbeRWgbNEkqO'
const challenge = `r=${nonce}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`
const proof = 'dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ='

test('a SCRAM login sends the messages of RFC 7677 and checks the server', async () => {
  const next = scramLogin('SCRAM-SHA-256', 'user', 'pencil', nonce).begin()
  assert.equal(utf8Decode((await next(emptyBytes)) ?? emptyBytes), `n,,n=user,r=${nonce}`)
  const last = utf8Decode((await next(utf8Encode(challenge))) ?? emptyBytes)
  assert.equal(last, `c=biws,r=${nonce}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=${proof}`)
  assert.equal(await next(utf8Encode('v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=')), undefined)
})

test('a SCRAM login refuses another server', async () => {
  for (const responses of [
    [challenge, 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95H4='],
    [challenge, 'v='],
    [challenge.replace('r=r', 'r=x')],
    [challenge.replace('4096', '999999999')],
    [challenge.replace('4096', '4095')],
    ['e=other-error'],
  ]) {
    const next = scramLogin('SCRAM-SHA-256', 'user', 'pencil', nonce).begin()
    await next(emptyBytes)
    const exchange = async (): Promise<void> => {
      for (const response of responses) await next(utf8Encode(response))
    }
    await assert.rejects(exchange, (error) => isQuorateError(error, 'auth-failed'), responses.join(' '))
  }
})

// The example of RFC 7677, and messages that must be refused.
import assert from 'node:assert/strict'
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import test from 'node:test'
import { emptyBytes, utf8Decode, utf8Encode } from '../../../base/util/index.ts'
import { type Authenticator, memberUser, type ScramVerifier } from '../../../cluster/auth/index.ts'
import { plainExchange, type SaslExchange, scramExchange, tokenExchange } from './sasl-exchange.ts'

const hmac = (key: Uint8Array, text: Uint8Array | string): Uint8Array =>
  createHmac('sha256', key).update(text).digest()
const digest = (bytes: Uint8Array): Uint8Array => createHash('sha256').update(bytes).digest()

/** SCRAM-SHA-256, written down from RFC 5802, section 3. */
const authenticator: Pick<Authenticator, 'verifyScram'> = {
  verifyScram(_, { storedKey, serverKey }, { authMessage, proof }) {
    const signature = hmac(storedKey, authMessage)
    const clientKey = signature.map((byte, i) => byte ^ (proof[i] ?? 0))
    return Buffer.from(digest(clientKey)).equals(storedKey) ? hmac(serverKey, authMessage) : undefined
  },
}

function verifierOf(password: string, salt: Uint8Array, iterations: number): ScramVerifier {
  const salted = pbkdf2Sync(password, salt, iterations, 32, 'sha256')
  return {
    salt,
    iterations,
    storedKey: digest(hmac(salted, 'Client Key')),
    serverKey: hmac(salted, 'Server Key'),
  }
}

function exampleExchange(): SaslExchange {
  const verifier = verifierOf('pencil', Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'), 4096)
  return scramExchange({
    mechanism: 'SCRAM-SHA-256',
    authenticator,
    nonce: '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0',
    verifierOf: () => ({ verifier, credentials: {} }),
  })
}

const first = 'n,,n=user,r=rOprNGfwEbeRWgbNEkqO'
const last =
  'c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ='

async function run(exchange: SaslExchange, ...messages: readonly string[]): Promise<string> {
  let text = ''
  for (const message of messages) {
    const step = await exchange.next(utf8Encode(message))
    if ('errorCode' in step) return 'refused'
    text =
      step.proved === undefined
        ? (utf8Decode(step.response) ?? '')
        : `${step.proved.user} ${utf8Decode(step.response)}`
  }
  return text
}

test('SCRAM-SHA-256 gives the responses of RFC 7677', async () => {
  const exchange = exampleExchange()
  assert.equal(
    await run(exchange, first),
    'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096',
  )
  assert.equal(await run(exchange, last), 'user v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=')
})

test('SCRAM refuses what does not belong together', async () => {
  const wrong = [
    // Channel binding, an extension that must be understood, no nonce, a comma in the name, another identity.
    ['p=tls-unique,,n=user,r=abc'],
    ['n,,m=x,n=user,r=abc'],
    ['n,,n=user'],
    ['n,,n=us=er,r=abc'],
    ['n,a=root,n=user,r=abc'],
    [''],
    ['n,,n=,r=abc'],
    // Another nonce, another header, a proof that is not in base64 or has another length, and none.
    [first, last.replace('F$k0', 'F$k1').replace('NlF$k0', 'NlF$k1')],
    [first, last.replace('c=biws', 'c=eSws')],
    [first, last.replace('p=dHzb', 'p=d*zb')],
    [first, last.replace('dHzb', '')],
    [first, last.replace('dHzb', 'dHzc')],
    [first, last.replace(/,p=.*/, '')],
    [first, first],
  ]
  for (const messages of wrong)
    assert.equal(await run(exampleExchange(), ...messages), 'refused', messages.join(' '))
})

test('PLAIN needs a user, the right password, and no other identity', async () => {
  const ask = (message: string): Promise<string> =>
    run(
      plainExchange(async (user, password) =>
        user === 'ann' && password === 'pencil' ? { user, by: {} } : undefined,
      ),
      message,
    )
  assert.equal(await ask('\0ann\0pencil'), 'ann ')
  assert.equal(await ask('ann\0ann\0pencil'), 'ann ')
  for (const wrong of [
    '',
    'ann',
    '\0ann',
    '\0ann\0',
    '\0\0pencil',
    'root\0ann\0pencil',
    '\0ann\0pencil\0',
    '\0ann\0brush',
  ])
    assert.equal(await ask(wrong), 'refused', JSON.stringify(wrong))
  const step = await plainExchange(async (user) => ({ user, by: {} })).next(Uint8Array.of(0, 0xff, 0, 0x61))
  assert.ok('errorCode' in step, 'a name that is not UTF-8')
})

test('OAUTHBEARER takes the token from its field', async () => {
  const ask = (message: string): Promise<string> =>
    run(
      tokenExchange((token) => (token === 'T.1' ? 'ann' : undefined)),
      message,
    )
  assert.equal(await ask('n,,\u0001auth=Bearer T.1\u0001\u0001'), 'ann ')
  assert.equal(await ask('n,a=ann,\u0001host=x\u0001auth=Bearer T.1\u0001\u0001'), 'ann ')
  for (const wrong of [
    'n,a=root,\u0001auth=Bearer T.1\u0001\u0001',
    'n,,\u0001auth=Bearer T.2\u0001\u0001',
    'auth=Bearer T.1',
    '',
  ])
    assert.equal(await ask(wrong), 'refused', JSON.stringify(wrong))
  assert.ok('errorCode' in (await tokenExchange(() => 'ann').next(emptyBytes)))
})

test('only a member can name the address for which it logs in', async () => {
  const users = new Map([
    ['T.1', 'ann'],
    ['T.2', memberUser],
  ])
  const logIn = (origin: string): ReturnType<SaslExchange['next']> =>
    tokenExchange((token) => users.get(token)).next(
      utf8Encode(`n,,\u0001auth=Bearer T.1\u0001quorateorigin=${origin}\u0001\u0001`),
    )
  assert.deepEqual(await logIn('10.0.0.1 T.2'), {
    response: emptyBytes,
    proved: { user: 'ann', by: 'T.1', host: '10.0.0.1' },
  })
  for (const origin of ['10.0.0.1 T.1', '10.0.0.1', ''])
    assert.ok('errorCode' in (await logIn(origin)), origin)
})

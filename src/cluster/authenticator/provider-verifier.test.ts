import assert from 'node:assert/strict'
import { constants, createHmac, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import test from 'node:test'
import { JwtVerifier } from 'aws-jwt-verify'
import { messageOf } from '../../base/util/index.ts'
import type { PublishedKey } from './provider-keys.ts'
import { ProviderVerifier } from './provider-verifier.ts'

const issuer = 'https://login.invalid'
const nowSeconds = Math.floor(Date.now() / 1_000)
const own = generateKeyPairSync('ed25519')
const ownKey = { ...own.publicKey.export({ format: 'jwk' }), kid: 'first' }

function tokenOf(
  claims: object = {},
  header: object = {},
  signer = (signed: Buffer) => sign(null, signed, own.privateKey),
): string {
  const parts = [
    { alg: 'EdDSA', kid: 'first', ...header },
    { iss: issuer, aud: 'quorate', sub: 'ann', exp: nowSeconds + 600, ...claims },
  ]
  const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${signed}.${signer(Buffer.from(signed)).toString('base64url')}`
}

function start(published: readonly PublishedKey[] = [ownKey], wantedIssuer = issuer) {
  const names = new Set(['root', 'sub=ann', 'email=bob@shop', 'realm.roles=dev', 'realm.roles=ops'])
  const users = { version: 1, user: (name: string) => (names.has(name) ? {} : undefined) }
  const keys = {
    current: { keys: published },
    problem: undefined as string | undefined,
    refresh: async () => undefined,
  }
  const time = { wallMs: () => nowSeconds * 1_000 }
  const verifier = new ProviderVerifier({
    issuer: wantedIssuer,
    audiences: ['quorate'],
    userClaims: ['sub', 'email', 'realm.roles'],
    keys,
    users,
    time,
  })
  return { verifier, names, users, keys, time }
}

const byStranger = (signed: Buffer) => sign(null, signed, generateKeyPairSync('ed25519').privateKey)
const withPublicSecret = (signed: Buffer) => createHmac('sha256', String(ownKey.x)).update(signed).digest()
const cases: readonly (readonly [claim: string, token: string, result: RegExp])[] = [
  ['the first claim with a user counts', tokenOf({ realm: { roles: ['ops'] } }), /^sub=ann$/],
  [
    'a list counts in sorted order',
    tokenOf({ sub: 'x', realm: { roles: ['ops', 'dev', 'a'] } }),
    /^realm.roles=dev$/,
  ],
  [
    'a verified address counts',
    tokenOf({ sub: 'x', email: 'bob@shop', email_verified: true }),
    /^email=bob@shop$/,
  ],
  ['another address does not', tokenOf({ sub: 'x', email: 'bob@shop' }), /there is no user sub=x$/],
  ['no account becomes root', tokenOf({ sub: 'root' }), /there is no user sub=root$/],
  ['a cause stays one line', tokenOf({ sub: 'a\r\n+OK' }), /sub=a\?\?\+OK$/],
  ['a token needs a claim', tokenOf({ sub: undefined }), /none of the claims sub, email/],
  ['one of its audiences suffices', tokenOf({ aud: ['mail', 'quorate'] }), /^sub=ann$/],
  ['a token for another service is refused', tokenOf({ aud: 'mail' }), /its audience is mail, not quorate/],
  ['a token for no service is refused', tokenOf({ aud: undefined }), /its audience is missing/],
  ['a foreign token is refused', tokenOf({ iss: `${issuer}/other` }), /its issuer is not/],
  ['an expired token is refused', tokenOf({ exp: nowSeconds }), /expired/],
  ['an endless token is refused', tokenOf({ exp: undefined }), /no expiry/],
  ["the provider's clock may be ahead", tokenOf({ nbf: nowSeconds + 30 }), /^sub=ann$/],
  ['a token for later is refused', tokenOf({ nbf: nowSeconds + 500 }), /not valid yet/],
  ['a start that is no number is refused', tokenOf({ nbf: 'now' }), /not valid yet/],
  ['scopes may be a list', tokenOf({ scope: ['read', 'write'] }), /^sub=ann$/],
  ['a signature may have padding', `${tokenOf()}==`, /^sub=ann$/],
  ['nothing may follow the signature', `${tokenOf()}.more`, /three parts/],
  ['an unsigned token is refused', tokenOf({}, { alg: 'none' }, () => Buffer.alloc(0)), /not signed/],
  ['a wrong signature is refused', tokenOf({}, {}, byStranger), /signature is wrong/],
  [
    'a public key is no shared secret',
    tokenOf({}, { alg: 'HS256' }, withPublicSecret),
    /algorithm HS256 is not supported/,
  ],
  ['an unknown key is refused', tokenOf({}, { kid: 'second' }), /key is unknown/],
  ['a critical extension is refused', tokenOf({}, { crit: ['x'] }), /crit/],
  ['an access token may name its type', tokenOf({}, { typ: 'at+jwt' }), /^sub=ann$/],
  ['a logout token is refused by its type', tokenOf({}, { typ: 'logout+jwt' }), /type logout\+jwt/],
  [
    'so is a token that reports an event',
    tokenOf({}, { typ: 'application/secevent+jwt' }),
    /no access token/,
  ],
  ["Keycloak's access token logs in", tokenOf({ typ: 'Bearer' }, { typ: 'JWT' }), /^sub=ann$/],
  ["Keycloak's ID token is refused", tokenOf({ typ: 'ID' }), /type ID, and is no access token/],
  ['an issuer needs its scheme', tokenOf({ iss: 'login.invalid' }), /its issuer is not/],
  [
    'a refusal names a claim that the provider has left out',
    tokenOf({ sub: 'x', _claim_names: { 'realm.roles': 'src1' } }),
    /left out the claim realm.roles, .* no user sub=x$/,
  ],
  [
    'a logout token is refused by its event',
    tokenOf({ events: { 'http://schemas.openid.net/event/backchannel-logout': {} } }),
    /logout token/,
  ],
  ['another claim named events is no obstacle', tokenOf({ events: ['concert'] }), /^sub=ann$/],
  ['a token that is bound to a key is refused', tokenOf({ cnf: { jkt: 'A' } }), /bound to a key/],
  ['one that is bound to a certificate too', tokenOf({ cnf: { 'x5t#S256': 'A' } }), /bound to a key/],
  ['a huge token is refused', tokenOf({ more: 'x'.repeat(16_384) }), /more than 16384 characters/],
]

for (const [claim, token, result] of cases)
  test(claim, async () => {
    const { verifier } = start()
    assert.ok(verifier.owns(token))
    assert.match(await verifier.logIn(token).catch(messageOf), result)
  })

const rsa = generateKeyPairSync('rsa', { modulusLength: 2_048 })
const curve = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve })
const pss = (saltLength: number) => ({ padding: constants.RSA_PKCS1_PSS_PADDING, saltLength })
const ecdsa = { dsaEncoding: 'ieee-p1363' }

/** A token with this algorithm in its header, and the key as a provider publishes it. */
function signedWith(
  alg: string,
  pair: { publicKey: KeyObject; privateKey: KeyObject },
  options: object = {},
) {
  const hash = alg.startsWith('Ed') ? null : `sha${alg.slice(2)}`
  const token = tokenOf({}, { alg }, (signed) => sign(hash, signed, { key: pair.privateKey, ...options }))
  return { alg, token, key: { ...pair.publicKey.export({ format: 'jwk' }), kid: 'first' } }
}

const resultOf = (token: string, ...keys: PublishedKey[]) =>
  start(keys).verifier.logIn(token).catch(messageOf)

test('each usual algorithm logs in, and its signature covers the claims', async () => {
  const knownToLibrary = [
    ...['RS256', 'RS384', 'RS512'].map((alg) => signedWith(alg, rsa)),
    signedWith('RS256', generateKeyPairSync('rsa', { modulusLength: 1_024 })),
    signedWith('ES256', curve('P-256'), ecdsa),
    signedWith('ES384', curve('P-384'), ecdsa),
    signedWith('ES512', curve('P-521'), ecdsa),
    signedWith('EdDSA', own),
    signedWith('EdDSA', generateKeyPairSync('ed448')),
  ]
  for (const { token, key } of knownToLibrary) {
    const library = JwtVerifier.create({ issuer, audience: 'quorate' })
    library.cacheJwks(JSON.parse(JSON.stringify({ keys: [key] })))
    assert.equal(library.verifySync(token).sub, 'ann')
  }
  const others = [
    signedWith('PS256', rsa, pss(32)),
    signedWith('PS384', rsa, pss(48)),
    signedWith('PS512', rsa, pss(64)),
    signedWith('Ed25519', own),
  ]
  const otherClaims = tokenOf({ more: 1 }).split('.')[1] ?? ''
  for (const { alg, token, key } of [...knownToLibrary, ...others]) {
    assert.equal(await resultOf(token, key), 'sub=ann', alg)
    assert.match(
      await resultOf(token.split('.').with(1, otherClaims).join('.'), key),
      /signature is wrong/,
      alg,
    )
  }
})

test('a key signs only with its type, its algorithm and its use', async () => {
  const { token, key } = signedWith('PS256', rsa, pss(32))
  const unfit = [ownKey, { ...key, alg: 'RS256' }, { ...key, use: 'enc' }, { ...key, key_ops: ['encrypt'] }]
  for (const each of unfit) assert.match(await resultOf(token, each), /its key is not for PS256/)
  assert.equal(await resultOf(token, ...unfit, { ...key, alg: 'PS256', use: 'sig' }), 'sub=ann')
  assert.match(await resultOf(signedWith('ES256', rsa).token, key), /its key is not for ES256/)
  assert.match(await resultOf(token, { kid: 'first', kty: 'RSA' }), /its key is unusable/)
  const onOtherCurve = signedWith('ES256', curve('P-384'), ecdsa)
  assert.match(await resultOf(onOtherCurve.token, onOtherCurve.key), /its key is not for ES256/)
})

test('each key with the id of a token is tried', async () => {
  const [first, second] = [
    signedWith('ES256', curve('P-256'), ecdsa),
    signedWith('ES256', curve('P-256'), ecdsa),
  ]
  for (const { token } of [first, second])
    assert.equal(await resultOf(token, first.key, { ...second.key, key_ops: ['verify'] }), 'sub=ann')
})

test("Google's issuer counts without its scheme too", () => {
  const { verifier } = start([ownKey], 'https://accounts.google.com')
  assert.equal(verifier.userOf(tokenOf({ iss: 'accounts.google.com' })), 'sub=ann')
  assert.throws(() => verifier.userOf(tokenOf({ iss: undefined })), /its issuer is not/)
})

test('a node that cannot get the keys does not blame the token', async () => {
  const [empty, outdated] = [start([]), start()]
  outdated.keys.problem = 'the provider is down'
  await assert.rejects(empty.verifier.logIn(tokenOf()), { code: 'auth-keys-missing' })
  await assert.rejects(outdated.verifier.logIn(tokenOf({}, { kid: 'new' })), { code: 'auth-keys-missing' })
  await assert.rejects(outdated.verifier.logIn(tokenOf({}, {}, byStranger)), { code: 'auth-token-invalid' })
})

test("the cluster's own tokens are not the provider's", () => {
  const inEtcdFormat = tokenOf({ iss: undefined, username: 'root', revision: 1 })
  assert.deepEqual(
    ['cm9vdA.1700000000.abc', inEtcdFormat, 'secret'].filter((token) => start().verifier.owns(token)),
    [],
  )
})

test('a cached token ends with its time, its user and its key', () => {
  const token = tokenOf()
  const [late, deleted, rotated] = [start(), start(), start()]
  for (const { verifier } of [late, deleted, rotated]) assert.equal(verifier.lifeMs(token), 600_000)
  late.time.wallMs = () => (nowSeconds + 600) * 1_000
  deleted.names.delete('sub=ann')
  deleted.users.version++
  rotated.keys.current = { keys: [{ ...ownKey, kid: 'second' }] }
  for (const { verifier } of [late, deleted, rotated])
    assert.throws(() => verifier.userOf(token), { code: 'auth-token-invalid' })
})

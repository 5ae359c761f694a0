import assert from 'node:assert/strict'
import { createSecretKey, generateKeyPairSync, pbkdf2Sync, randomBytes } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import test from 'node:test'
import { type Authenticator, type Credentials, memberUser, type PasswordLogin } from '../auth/index.ts'
import { type AuthenticatorOptions, createAuthenticator, webTokenMethods } from './index.ts'
import { signWebToken } from './web-tokens.ts'

/** Users and a clock that several members share. */
class World {
  nowMs = 1_000_000
  version = 1
  revision = 1
  tokenKey = new Uint8Array(randomBytes(32))
  readonly users = new Map<string, { credentials?: Credentials }>()
  /** Verifiers that were to be stored. */
  readonly kept: Credentials[] = []
  readonly events = new EventEmitter<{ kept: [Credentials] }>()

  member(tokens: AuthenticatorOptions['tokens'] = 'own', hashesForEtcd = false): Authenticator {
    const world = this
    const time = { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs + 1_700_000_000_000 }
    const users = {
      get version() {
        return world.version
      },
      get revision() {
        return world.revision
      },
      get tokenKey() {
        return world.tokenKey
      },
      user: (name: string) => world.users.get(name),
    }
    const keepVerifiers = async (_: string, credentials: Credentials): Promise<void> => {
      this.kept.push(credentials)
      this.events.emit('kept', credentials)
    }
    return createAuthenticator({
      users,
      time,
      iterations: 4_096,
      tokenTtlMs: 300_000,
      tokens,
      keepVerifiers,
      hashesForEtcd,
    })
  }

  set(name: string, credentials: Credentials | undefined): void {
    if (credentials === undefined) this.users.delete(name)
    else this.users.set(name, { credentials })
    this.version++
    this.revision++
  }
}

function login(password: string): PasswordLogin {
  return { user: 'ann', password }
}

const invalid = { code: 'auth-token-invalid' }

test('a password is right or wrong, also without credentials', async () => {
  const authenticator = new World().member()
  const credentials = await authenticator.hashPassword('pencil')
  assert.equal(await authenticator.verifyPassword(credentials, login('pencil')), true)
  assert.equal(await authenticator.verifyPassword(credentials, login('Pencil')), false)
  const { scramSha512 } = credentials
  assert.ok(scramSha512)
  assert.equal(await authenticator.verifyPassword({ scramSha512 }, login('pencil')), true)
  assert.equal(await authenticator.verifyPassword({}, login('pencil')), false)
  assert.equal(await authenticator.verifyPassword(undefined, login('')), false)
  const again = await authenticator.hashPassword('pencil')
  assert.notDeepEqual(again, credentials, 'each password has its own salt')
})

test('a new password also gets the hash of etcd, unless that would ignore its end', async () => {
  const authenticator = new World().member('own', true)
  const { bcrypt = '' } = await authenticator.hashPassword('pencil')
  assert.equal(await authenticator.verifyPassword({ bcrypt }, login('pencil')), true)
  assert.equal((await authenticator.hashPassword('x'.repeat(73))).bcrypt, undefined)
})

test('passwords wait for each other, and not too many', async () => {
  const authenticator = new World().member()
  const answers = Array.from({ length: 220 }, () => authenticator.verifyPassword(undefined, login('x')))
  const ends = await Promise.allSettled(answers)
  const refused = ends.filter((end) => end.status === 'rejected').map(({ reason }) => reason.code)
  assert.deepEqual(refused, Array(20).fill('overloaded'))
  assert.equal(await authenticator.verifyPassword(undefined, login('x')), false)
})

test('the first login with a hash of etcd adds verifiers, and ends no token', async () => {
  const world = new World()
  const authenticator = world.member()
  // From the tests of Openwall's crypt_blowfish.
  const credentials = { bcrypt: '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW' }
  world.set('ann', credentials)
  assert.equal(await authenticator.verifyPassword(credentials, login('U*V')), false)
  assert.equal(await authenticator.verifyPassword(credentials, login('')), false)
  assert.equal(world.kept.length, 0)
  assert.equal(await authenticator.verifyPassword(credentials, login('U*U')), true)
  const token = await authenticator.issueToken('ann', credentials)
  const [kept] = world.kept.length > 0 ? world.kept : await once(world.events, 'kept')
  assert.deepEqual(Object.keys(kept), ['bcrypt', 'scramSha256', 'scramSha512'])
  world.set('ann', kept)
  assert.equal(authenticator.userOfToken(token), 'ann')
  const { scramSha256 } = kept
  assert.equal(await authenticator.verifyPassword({ scramSha256 }, login('U*U')), true)
  assert.equal(await authenticator.verifyPassword(kept, login('U*V')), false)
})

test('many logins of one user from etcd at once need one check', async () => {
  const world = new World()
  const authenticator = world.member()
  // The line has room for 64 checks of this cost.
  const slow = { bcrypt: '$2b$11$Olxj28tsrYCIPTch.o/uietOoZzvj19JW6gNAwrkzYDPRViwk7sJi' }
  const logins = Array.from({ length: 300 }, () => authenticator.verifyPassword(slow, login('a')))
  assert.deepEqual(new Set(await Promise.all(logins)), new Set([true]))
  await authenticator.hashPassword('x')
  assert.equal(world.kept.length, 1)
})

test('a long password, of which bcrypt uses only the start, never gets verifiers', async () => {
  const world = new World()
  const authenticator = world.member()
  // Of 80 times "a".
  const long = { bcrypt: '$2b$04$2v0gIrJapE5ycghAK8zSo.lVxsZWLorUbOEeigf6ookPChRDBP9Nm' }
  for (const count of [80, 73])
    assert.equal(await authenticator.verifyPassword(long, login('a'.repeat(count))), true)
  // Passwords wait for each other, so verifiers for those before would be there after this one.
  await authenticator.hashPassword('x')
  assert.equal(world.kept.length, 0)
})

test('SCRAM-SHA-256 gives the signature of the example in RFC 7677', () => {
  const authenticator = new World().member()
  const salt = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64')
  const saltedPassword = pbkdf2Sync('pencil', salt, 4_096, 32, 'sha256')
  const verifier = authenticator.scramVerifier('SCRAM-SHA-256', { saltedPassword, salt, iterations: 4_096 })
  const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0'
  const first = 'n=user,r=rOprNGfwEbeRWgbNEkqO'
  const authMessage = Buffer.from(`${first},r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=${nonce}`)
  const proof = Buffer.from('dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=', 'base64')
  const signature = authenticator.verifyScram('SCRAM-SHA-256', verifier, { authMessage, proof })
  assert.equal(
    Buffer.from(signature ?? []).toString('base64'),
    '6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
  )
  proof[3] = 0
  assert.equal(authenticator.verifyScram('SCRAM-SHA-256', verifier, { authMessage, proof }), undefined)
  const short = proof.subarray(1)
  assert.equal(authenticator.verifyScram('SCRAM-SHA-256', verifier, { authMessage, proof: short }), undefined)
})

test('every member accepts a token until it was not used for its time', async () => {
  const world = new World()
  const [first, second] = [world.member(), world.member()]
  const credentials = await first.hashPassword('x')
  world.set('j\u00fcrgen.', credentials)
  const token = await first.issueToken('j\u00fcrgen.', credentials)
  assert.match(token, /^[\w.-]+$/, 'it fits into a header')
  assert.equal(second.userOfToken(token), 'j\u00fcrgen.')
  world.nowMs += 200_000
  assert.equal(first.tokenLifeMs(token), 100_000)
  assert.equal(first.userOfToken(token), 'j\u00fcrgen.')
  // Other users do not matter.
  world.set('other', credentials)
  world.nowMs += 200_000
  assert.equal(first.userOfToken(token), 'j\u00fcrgen.', 'the last use extends it')
  assert.throws(() => second.userOfToken(token), invalid, 'the second member did not see that use')
  world.nowMs += 300_000
  assert.throws(() => first.userOfToken(token), invalid)
})

test('a token ends with the password, with its user, and with the key of the cluster', async () => {
  const world = new World()
  const authenticator = world.member()
  const [one, two] = [await authenticator.hashPassword('x'), await authenticator.hashPassword('x')]
  world.set('a', one)
  const token = await authenticator.issueToken('a', one)
  assert.equal(authenticator.userOfToken(token), 'a')
  world.set('a', two)
  assert.throws(() => authenticator.userOfToken(token), invalid)
  world.set('a', one)
  assert.equal(authenticator.userOfToken(token), 'a')
  world.set('a', undefined)
  assert.throws(() => authenticator.userOfToken(token), invalid)
  world.set('a', one)
  world.tokenKey = new Uint8Array(32)
  world.version++
  assert.throws(() => authenticator.userOfToken(token), invalid)
})

test('a changed token is refused at every byte', async () => {
  const world = new World()
  const authenticator = world.member()
  const credentials = await authenticator.hashPassword('x')
  for (const name of ['a', 'b']) world.set(name, credentials)
  const token = await authenticator.issueToken('a', credentials)
  for (let at = 0; at < token.length; at++) {
    const changed = `${token.slice(0, at)}${token[at] === 'Y' ? 'Z' : 'Y'}${token.slice(at + 1)}`
    assert.throws(() => authenticator.userOfToken(changed), invalid, changed)
  }
  for (const text of ['', '.', '..', `${token}.`, token.slice(1), 'a.b.c.d'])
    assert.throws(() => authenticator.userOfToken(text), invalid, text)
})

test('no password leads to the token of a member', async () => {
  const world = new World()
  const authenticator = world.member()
  const token = await authenticator.issueToken(memberUser, {})
  assert.equal(authenticator.userOfToken(token), memberUser)
  const credentials = await authenticator.hashPassword('x')
  world.set(memberUser, credentials)
  const other = await authenticator.issueToken(memberUser, credentials)
  assert.throws(() => authenticator.userOfToken(other), invalid)
  assert.equal(world.member('none').userOfToken(token), memberUser)
  assert.throws(() => world.member('none').issueToken('a', credentials), { code: 'auth-failed' })
})

test('JSON Web Tokens work with each method, and only with the configured one', async () => {
  const world = new World()
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2_048 })
  const secret = createSecretKey(randomBytes(64))
  const keysOf = ({ keyType, curve: namedCurve }: (typeof webTokenMethods)[number]) => {
    if (keyType === 'secret') return { publicKey: secret, privateKey: secret }
    if (keyType === 'ed25519') return generateKeyPairSync('ed25519')
    return namedCurve === undefined ? rsa : generateKeyPairSync('ec', { namedCurve })
  }
  const members = webTokenMethods.map((method) => {
    const { publicKey: verifyKey, privateKey: signKey } = keysOf(method)
    return { name: method.name, member: world.member({ method, signKey, verifyKey }), method, verifyKey }
  })
  assert.equal(members.length, 13)
  const credentials = await world.member().hashPassword('x')
  world.set('a', credentials)
  const tokens = await Promise.all(members.map(({ member }) => member.issueToken('a', credentials)))
  for (const [i, { name, member }] of members.entries()) {
    for (const [j, token] of tokens.entries()) {
      if (i === j) assert.equal(member.userOfToken(token), 'a', name)
      else assert.throws(() => member.userOfToken(token), invalid, `${members[j]?.name} for ${name}`)
    }
  }
  for (const { member, method, verifyKey } of members.slice(0, 2)) {
    const token = await member.issueToken('a', credentials)
    const reader = world.member({ method, signKey: undefined, verifyKey })
    assert.equal(reader.userOfToken(token), 'a')
    assert.throws(() => reader.issueToken('a', credentials), { code: 'auth-failed' })
    world.nowMs += 299_000
    assert.equal(member.userOfToken(token), 'a')
    world.nowMs += 2_000
    assert.throws(() => member.userOfToken(token), invalid, 'a use does not extend it')
  }
})

test('a JSON Web Token ends with its password, and one from elsewhere with each change of users', async () => {
  const world = new World()
  const method = webTokenMethods.find(({ name }) => name === 'HS256')
  assert.ok(method)
  const key = createSecretKey(randomBytes(32))
  const authenticator = world.member({ method, signKey: key, verifyKey: key })
  const credentials = await authenticator.hashPassword('x')
  world.set('a', credentials)
  const token = await authenticator.issueToken('a', credentials)
  const foreign = await signWebToken({ method, signKey: key, verifyKey: key }, { username: 'a', revision: 2 })
  for (const each of [token, foreign]) assert.equal(authenticator.userOfToken(each), 'a')
  world.set('b', credentials)
  assert.equal(authenticator.userOfToken(token), 'a')
  assert.throws(() => authenticator.userOfToken(foreign), invalid)
  world.set('a', await authenticator.hashPassword('x'))
  assert.throws(() => authenticator.userOfToken(token), invalid)
  assert.throws(() => authenticator.issueToken('a', credentials), { code: 'auth-failed' })
  world.set('a', undefined)
  assert.throws(() => authenticator.userOfToken(token), invalid)
})

test('a token without a signature is refused, whatever method it names', () => {
  const world = new World()
  const key = createSecretKey(randomBytes(32))
  const method = webTokenMethods.find(({ name }) => name === 'HS256')
  assert.ok(method)
  const authenticator = world.member({ method, signKey: key, verifyKey: key })
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const claims = encode({ username: 'root', revision: 99 })
  for (const alg of ['none', 'None', 'HS256', 'RS256'])
    assert.throws(() => authenticator.userOfToken(`${encode({ alg })}.${claims}.`), invalid)
})

import assert from 'node:assert/strict'
import test from 'node:test'
import { run } from '../../../test/support/coordination/simulated-store.ts'
import { utf8Encode } from '../../base/util/index.ts'
import type { TransactionKeys } from '../jobs/index.ts'

test('values are read and written as text and JSON', () =>
  run(async ({ getText, getJson, putJson }, program) => {
    await program.put('text', 'grün')
    assert.equal(await getText('text'), 'grün')
    assert.equal(await getText('none'), undefined)
    await putJson('list', [1, { two: null }])
    assert.deepEqual(await getJson('list'), [1, { two: null }])
    assert.equal(await getJson('none'), undefined)
    await assert.rejects(getJson('text'), /the value of text is not JSON/)
    await program.put('bytes', Uint8Array.of(0xff))
    await assert.rejects(getText('bytes'), /the value of bytes is not text in UTF-8/)
    await assert.rejects(putJson('list', undefined), /no form in JSON: it is undefined/)
  }))

test('a list of JSON has its keys as text, and goes on page by page', () =>
  run(async ({ listJson, putJson }, program) => {
    for (const name of ['ada', 'bob']) await putJson(`/${name}`, { name })
    const first = await listJson('/', { limit: 1 })
    const second = await listJson('/', { after: first.at(-1)?.key, revision: first.revision })
    assert.deepEqual([first.count, first.more, second.more], [2, true, false])
    assert.deepEqual(
      [...first, ...second].map(({ key, value }) => [key, value]),
      ['ada', 'bob'].map((name) => [`/${name}`, { name }]),
    )
    await program.put('/cyd', 'text')
    await assert.rejects(listJson('/'), /the value of \/cyd is not JSON/)
    await program.put(Uint8Array.of(0xff), '1')
    await assert.rejects(listJson(Uint8Array.of(0xff)), /the key .* is not text/)
  }))

test('a value is put only if the key is absent, or unchanged since it was read', () =>
  run(async ({ getText, putIfAbsent, putIfUnchanged }, program) => {
    const results = await Promise.all(['a', 'b', 'c'].map((value) => putIfAbsent('first', value)))
    assert.equal(results.filter(Boolean).length, 1)
    const read = await program.get('first')
    assert.ok(read)
    assert.equal(await putIfUnchanged(read, 'x'), true)
    assert.equal(await putIfUnchanged(read, 'y'), false)
    assert.equal(await getText('first'), 'x')
  }))

test('transactions that conflict are retried until each has happened once', () =>
  run(async ({ getJson, runTransaction }) => {
    let attempts = 0
    const count = async (keys: TransactionKeys): Promise<void> => {
      attempts++
      keys.putJson('count', ((await keys.getJson<number>('count')) ?? 0) + 1)
    }
    await Promise.all(Array.from({ length: 200 }, () => runTransaction(count)))
    assert.equal(await getJson('count'), 200)
    assert.ok(attempts > 200 && attempts < 500, `${attempts} attempts: the retries of one program take turns`)
  }))

test('a retry that hangs holds up the next one only briefly, and a signal ends the wait for it', () =>
  run(async ({ getText, runTransaction }, program, { scheduler }) => {
    const losingOnce = (atRetry: () => unknown, signal?: AbortSignal): Promise<void> => {
      let attempts = 0
      const work = async (keys: TransactionKeys): Promise<void> => {
        await keys.get('a')
        await (++attempts === 1 ? program.put('a', 'other') : atRetry())
        keys.put('a', 'own')
      }
      return runTransaction(work, { signal })
    }
    const hanging = Promise.withResolvers<void>()
    void losingOnce(() => new Promise(() => hanging.resolve()))
    await hanging.promise
    const startMs = scheduler.now
    const stop = new AbortController()
    const cancelled = assert.rejects(losingOnce(assert.fail, stop.signal), { code: 'cancelled' })
    await scheduler.wait(100)
    stop.abort()
    await cancelled
    assert.ok(scheduler.now - startMs < 101)
    await losingOnce(() => undefined)
    assert.equal(await getText('a'), 'own')
    assert.ok(scheduler.now - startMs < 600)
  }))

test('the signal of a transaction reaches each of its reads', (t) =>
  run(async ({ runTransaction }, program) => {
    const { mock } = t.mock.method(program, 'transaction')
    const stop = new AbortController()
    const readAll = (keys: TransactionKeys) => Promise.all(['a', 'b', 'c'].map((key) => keys.get(key)))
    await assert.rejects(
      runTransaction((keys) => readAll(keys).then(() => stop.abort()), { signal: stop.signal }),
      { code: 'cancelled' },
    )
    const signals = mock.calls.map((call) => call.arguments[1]?.signal)
    assert.deepEqual(
      signals.map((signal) => signal?.aborted),
      [true, true, true],
    )
  }))

test('a transaction that always conflicts ends, and a function that throws changes nothing', () =>
  run(async ({ runTransaction }, program) => {
    const isContended = async (keys: TransactionKeys): Promise<void> => {
      await keys.get('a')
      await program.put('a', 'x')
      keys.put('b', 'y')
    }
    await assert.rejects(runTransaction(isContended), { code: 'conflict' })
    const fails = async (keys: TransactionKeys): Promise<void> => {
      keys.put('b', 'y')
      throw new Error('sold out')
    }
    await assert.rejects(runTransaction(fails), /sold out/)
    assert.equal(await program.get('b'), undefined)
  }))

test('all reads of a transaction see one state with its own changes', () =>
  run(async ({ runTransaction }, program) => {
    const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
    for (const key of ['/1', '/2', '/3']) await program.put(key, 'old')
    const seen: string[] = []
    await runTransaction(async (keys) => {
      await Promise.all([keys.get('/1'), keys.get('/3')])
      if (seen.length === 0) await program.put('/2', 'new')
      keys.put('/4', 'own')
      keys.put('/1', 'own')
      keys.delete('/3')
      assert.equal(await keys.get('/3'), undefined)
      const pairs = await keys.list('/')
      seen.push(pairs.map(({ key, value }) => `${text(key)} ${text(value)}`).join())
    })
    assert.deepEqual(seen, ['/1 own,/2 old,/4 own', '/1 own,/2 new,/4 own'])
    assert.equal(await program.count('/'), 3)
  }))

test('reads that begin at the same time see one state, too', () =>
  run(async ({ runTransaction }, program) => {
    let isOver = false
    const write = async (): Promise<void> => {
      for (let i = 0; !isOver; i++) {
        const [one, other] = ['/1', '/2'].map((key) => ({ kind: 'put', key, value: String(i) }) as const)
        assert.ok(one && other)
        await program.transaction({ success: [one, other] })
      }
    }
    const writing = write()
    for (let i = 0; i < 50; i++) {
      const seen = await runTransaction((keys) => Promise.all([keys.getText('/1'), keys.getText('/2')]))
      assert.equal(seen[0], seen[1])
    }
    isOver = true
    await writing
  }))

test('a transaction that has listed a prefix notices new, changed and deleted keys', () =>
  run(async ({ runTransaction }, program) => {
    const changes = [
      () => program.put('/new', ''),
      () => program.put('/a', 'changed'),
      () => program.delete('/a'),
      () => program.put('other', ''),
    ]
    const attempts: number[] = []
    for (const change of changes) {
      await program.put('/a', '')
      let count = 0
      await runTransaction(async (keys) => {
        await keys.list('/')
        if (++count === 1) await change()
        keys.put(utf8Encode('result'), '')
      })
      attempts.push(count)
    }
    assert.deepEqual(attempts, [2, 2, 2, 1])
  }))

test('a transaction starts again when the state that it reads was compacted', () =>
  run(async ({ runTransaction }, program) => {
    let attempts = 0
    await runTransaction(async (keys) => {
      await keys.get('a')
      if (++attempts > 1) return
      await program.put('b', '1')
      const { revision } = await program.put('b', '2')
      await program.compact(revision)
      await keys.get('b')
    })
    assert.equal(attempts, 2)
  }))

test('a call after the end of the function throws, and fails a transaction that has not committed', () =>
  run(async ({ getJson, putJson, runTransaction }) => {
    const ended = { code: 'invalid-argument', message: /the function of this transaction has ended/ }
    await putJson('stock', 5)
    let lowered: Promise<void> | undefined
    const order = runTransaction(async (keys) => {
      keys.putJson('order', 1)
      const lower = async (): Promise<void> => keys.putJson('stock', Number(await keys.getJson('stock')) - 1)
      lowered = assert.rejects(lower(), ended)
    })
    await assert.rejects(order, ended)
    await lowered
    assert.deepEqual([await getJson('order'), await getJson('stock')], [undefined, 5])

    const late = await runTransaction(async (keys) => {
      keys.putJson('order', 2)
      void keys.get('stock')
      return keys
    })
    assert.equal(await getJson('order'), 2, 'a read that nobody waits for does no harm')
    const calls = [() => late.get('a'), () => late.list('a'), () => late.put('a', ''), () => late.delete('a')]
    for (const call of calls) assert.throws(call, ended)
  }))

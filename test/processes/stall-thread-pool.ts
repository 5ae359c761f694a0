// Loaded into a node with --import. After SIGUSR2, all threads of its pool wait for good, as they do for a disk that hangs.
import { open } from 'node:fs/promises'
import { present } from '../../src/base/util/index.ts'

/** The default of libuv. */
const threadCount = 4
const pipe = present(process.env.TEST_PIPE, 'the test names a pipe without a writer')

process.on('SIGUSR2', () => {
  for (let i = 0; i < threadCount; i++) void open(pipe)
  process.stderr.write('the pool is stalled\n')
})

import type { Time } from '../io/index.ts'

/**
 * Resolves when the input that has arrived by now was processed, such as the end of a connection. One turn would not do: the
 * event loop may have chosen the sockets of its current turn long ago.
 */
export async function readPendingInput(time: Time): Promise<void> {
  await time.yieldTurn()
  await time.yieldTurn()
}

/// <reference lib="esnext.disposable" preserve="true" />

import type { TopicOptions } from '../topics/index.ts'

export interface Channels {
  /** A direct channel: messages go from program to program as datagrams, and are not stored. */
  channel<Value = unknown>(name: string, options?: ChannelOptions<Value>): Channel<Value>
}

export interface ChannelOptions<Value> extends Pick<TopicOptions<Value>, 'format'> {
  /** The address of this machine at which the other programs reach it. Default: the one from which it reaches the cluster. */
  readonly host?: string | undefined
}

/**
 * A direct channel. Only opening a publisher or subscription needs the cluster. An open one works without it, and keeps the
 * program alive until it or its client is closed.
 */
export interface Channel<Value> {
  readonly name: string
  publisher(): Promise<ChannelPublisher<Value>>
  /** Resolves when the present publishers know this subscriber, or have not answered for a second. */
  subscribe(): Promise<ChannelSubscription<Value>>
}

export interface ChannelPublisher<Value> extends AsyncDisposable {
  /** A random id, which subscribers see as the `publisher` of an event. */
  readonly id: string
  /** Sends at once, and returns the sequence number, from 0 on. Errors: `request-too-large`, `stopped`. */
  publish(value: Value): number
  /** Waits up to a second until the subscribers have all messages. */
  close(): Promise<void>
}

/** The events of a channel for a `for await` loop. Leaving the loop closes the subscription. */
export interface ChannelSubscription<Value> extends AsyncIterable<ChannelEvent<Value>>, AsyncDisposable {
  close(): Promise<void>
}

/** The events of one publisher cover its sequence numbers in order, each once. */
export type ChannelEvent<Value> =
  | { readonly kind: 'message'; readonly publisher: string; readonly sequence: number; readonly value: Value }
  | {
      /** The messages from `from` up to `to`, which is not included, are lost. */
      readonly kind: 'gap'
      readonly publisher: string
      readonly from: number
      readonly to: number
      /** The error of the decoder, if the gap is a message that has arrived but cannot be decoded. */
      readonly error?: unknown
    }

import { type ComponentChild, h } from 'preact'
import type { ListedGroup, ReportedTopic, TopicLag } from '../topic-data.ts'
import { deleteGroupAction, moveGroupAction, type Tools } from './actions.ts'
import { countOf } from './format.ts'

/** Where a group shall continue, as far as the user has chosen. By group and topic. */
const choices = new Map<string, { readonly place: string; readonly time: string }>()
const places: Readonly<Record<string, string>> = {
  start: 'the oldest record',
  end: 'new records',
  time: 'a time',
}

/** Returns why the group cannot be moved or deleted, or undefined if it can. */
export function whyUnchangeable({ state }: ListedGroup): string | undefined {
  return state === 'Empty' ? undefined : 'To move or delete this group, stop its members first.'
}

/** Kafka's name of a state, such as "PreparingRebalance", in words. */
export function stateText(state: string): string {
  return state === 'Empty' ? 'no members' : state.replace(/\B[A-Z]/g, ' $&').toLowerCase()
}

export function lagText({ records, isPartial }: TopicLag): string {
  if (records === undefined) return 'lag not known'
  if (records === 0) return isPartial ? 'not begun in all partitions' : 'up to date'
  return `${isPartial ? 'at least ' : ''}${countOf(records, 'record')} behind`
}

/** The form that moves a group without members, and the button that deletes it. */
export function groupTools(group: ListedGroup, topic: ReportedTopic, tools: Tools): ComponentChild {
  const obstacle = whyUnchangeable(group)
  if (obstacle !== undefined) return h('p', { class: 'group-tools quiet-text' }, obstacle)
  const remove = tools.confirmations.view(deleteGroupAction(group, tools.refresh))
  return h('div', { class: 'group-tools actions' }, moveTools(group, topic, tools), remove)
}

/** The fields and the button that move a group to another place of the topic. */
export function moveTools(group: ListedGroup, topic: ReportedTopic, tools: Tools): ComponentChild {
  const id = `${group.name} ${topic.name}`
  const { place, time } = choices.get(id) ?? { place: 'start', time: '' }
  const choose = (change: { readonly place?: string; readonly time?: string }): void => {
    choices.set(id, { place, time, ...change })
    tools.confirmations.dismiss()
  }
  const timeMs = new Date(time).getTime()
  const to = place === 'time' ? String(timeMs) : place
  return [
    h(
      'label',
      {},
      'Continue with ',
      h(
        'select',
        { onChange: (event: Event) => choose({ place: (event.target as HTMLSelectElement).value }) },
        Object.entries(places).map(([value, text]) =>
          h('option', { value, selected: value === place }, text),
        ),
      ),
    ),
    place === 'time' &&
      h('input', {
        key: 'time',
        type: 'datetime-local',
        'aria-label': 'Time of the first record',
        defaultValue: time,
        onChange: (event: Event) => choose({ time: (event.target as HTMLInputElement).value }),
      }),
    (place !== 'time' || timeMs > 0) &&
      tools.confirmations.view(moveGroupAction({ group, topic, to }, tools.refresh)),
  ]
}

import { type ComponentChild, h } from 'preact'
import type { ReportedGroup, ReportedTopic } from '../page-data.ts'
import { deleteGroupAction, moveGroupAction, type Tools } from './actions.ts'

/** Where a group shall continue, as far as the user has chosen. By group and topic. */
const choices = new Map<string, { readonly place: string; readonly time: string }>()
const places: Readonly<Record<string, string>> = {
  start: 'the oldest record',
  end: 'new records',
  time: 'a time',
}

/** The form that moves a group without members to another place of the topic, and the button that deletes the group. */
export function groupTools(group: ReportedGroup, topic: ReportedTopic, tools: Tools): ComponentChild {
  if (group.state !== 'Empty') {
    return h(
      'p',
      { class: 'group-tools quiet-text' },
      'To move or delete this group, stop its members first.',
    )
  }
  const id = `${group.name} ${topic.name}`
  const { place, time } = choices.get(id) ?? { place: 'start', time: '' }
  const choose = (change: { readonly place?: string; readonly time?: string }): void => {
    choices.set(id, { place, time, ...change })
    tools.changed()
  }
  const timeMs = new Date(time).getTime()
  const to = place === 'time' ? String(timeMs) : place
  return h(
    'div',
    { class: 'group-tools actions' },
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
        ...{
          key: 'time',
          type: 'datetime-local',
          'aria-label': 'Time of the first record',
          defaultValue: time,
        },
        onChange: (event: Event) => choose({ time: (event.target as HTMLInputElement).value }),
      }),
    (place !== 'time' || timeMs > 0) &&
      tools.confirmations.view(moveGroupAction({ group, topic, to }, tools.refresh)),
    tools.confirmations.view(deleteGroupAction(group, tools.refresh)),
  )
}

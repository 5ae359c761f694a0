/**
 * kafka/broker/changes: creates, changes and deletes topics, and changes the settings of consumer groups. A change is made in the
 * catalog, and then in the logs of the groups that it affects.
 *
 * Files in reading order: `topic-changes` makes a change. `unfinished-changes` takes it to the groups. `logged-settings` says how
 * groups keep and follow it.
 */
export { type BindingSettings, LoggedSettings } from './logged-settings.ts'
export { TopicChanges } from './topic-changes.ts'
export { changesOfTopics } from './unfinished-changes.ts'

// Few queues have a cron expression.
exports.loadCroner = () => require('#croner')

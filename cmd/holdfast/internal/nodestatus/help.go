package nodestatus

// WhichCommand is part of the help of each command that shows the health of a cluster.
const WhichCommand = "\n\nWhich command to use:\n" +
	"  holdfast cluster status   Is the cluster healthy, and if not, what is wrong?\n" +
	"  holdfast status           Which nodes respond, and what does each report? It needs no leader.\n" +
	"  holdfast check cluster    Is it healthy? One line and an exit code, for cron and monitoring.\n" +
	"  holdfast console          What has happened in the last hour? Charts in a browser."

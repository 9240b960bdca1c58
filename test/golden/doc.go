// Package golden holds what was released, as it was released: testdata/ has a folder for
// each release, and the tests hold today's Redoubt against every one of them.
//
// # What is promised
//
// What a release stored, later versions open: a dev's folder with its log head in etcd,
// segments, snapshots, the control plane's resources and the clusters it runs. What
// follows from it is the same: every value, encoding and expiry, every field of a resource.
//
// What users wrote for the latest release runs today and gets the same answers: scripts with
// redoubt's commands and with requests to the API, a Terraform configuration, a program with the
// Go client. More may be there than there was, and nothing is gone.
//
// # What a release has
//
//	data.tar.gz     the folder of a `redoubt dev` that was stopped, without what each dev
//	                makes anew. Every write command is in it three times: in a snapshot, in
//	                segments behind it, and in the head, with an entry too large for etcd
//	dev.txt         questions to that dev's own cluster, and its answers
//	recovered.txt   the same when its segments are all that is left
//	cluster.txt     the same of another cluster that its control plane runs
//	resources.json  what its API lists
//
// Only the latest release also has:
//
//	programs/       what users wrote for it: scripts, each run beside a dev on that folder,
//	                and what they need
//	surface.txt     what users see: commands with their flags, metrics, fields of INFO and
//	                of the API, and what the scripts print, by their lines
//
// A commit that brought a level of what is written (package wal/level) has less, until it is
// released:
//
//	level.txt       what is new: writes for a snapshot, for segments behind it and for the head,
//	                and questions. Writes below "# pieces" run while large entries cannot be uploaded.
//	                Those below "# forwarded" run after each part, on connections that a replica forwards,
//	                and those below "# resumed" after a switchover that has ended the log and was cancelled
//	level.tar.gz    the folder of a `redoubt dev` that ran the writes
//	answers.txt     the questions, and its answers
//	sharded.tar.gz  if level.txt has writes below "# sharded": the folder of a `redoubt dev --shards`
//	                that ran them, finished one resharding and was stopped during another
//	sharded.txt     every key of that cluster, and the replies to "# sharded questions"
//	master.key      if that is encrypted: the key, which protects nothing else
//
// `make ci` opens the data of every release and level, writes to it, fails over and restores it.
//
// # A new release
//
// takes over the last one's programs/, extended by what is new, and is recorded with
//
//	go run ./test/golden/make COMMIT
//
// Its programs must cover the commands, the API, the Go client and Terraform, and use only what its
// manual shows. Delete the last release's surface.txt. Name the new one in the tests' constant latest,
// and in testenv.PreviousCommit.
//
// A level is added with the same command, with its level.txt instead. Those before it stay as they are:
// never fix a failing test by recording its answers again. A version that stores something in a new way
// is released with a folder of its own.
package golden

// Package s3usage measures how real nodes use object storage, under virtual time: how long a start takes at
// a given latency, how many requests an idle shard makes, and how soon it notices what happens in S3.
// It has only tests, which log their results:
//
//	go test -v ./test/s3usage
package s3usage

package main

import (
	"bytes"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

func TestDistantBucketDuration(t *testing.T) {
	for size, want := range map[int64]time.Duration{0: 25 * time.Millisecond, 8e6: 125 * time.Millisecond} {
		if got := distantBucket.duration(size); got != want {
			t.Errorf("%d bytes take %v, want %v", size, got, want)
		}
	}
}

func TestBucketDelaysUploads(t *testing.T) {
	const size = 10_000
	slow := bucket{latency: 200 * time.Millisecond, perMB: 20 * time.Second} // far slower than the local server
	store := slow.start(t)

	began := time.Now()
	_, err := store.Client().PutObject(testContext(t), &s3.PutObjectInput{Bucket: &store.Bucket, Key: aws.String("key"), Body: bytes.NewReader(make([]byte, size))})
	check(t, err)
	if took, least := time.Since(began), slow.duration(size); took < least {
		t.Errorf("the upload took %v, want at least %v", took, least)
	}
}

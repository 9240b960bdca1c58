package objectserver

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func TestEncryptionIsNotClaimed(t *testing.T) {
	t.Parallel()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	s, err := Start(t.Context(), Config{
		Dir: t.TempDir(), Addr: "127.0.0.1:0", Bucket: testBucket, AccessKey: testKey, SecretKey: testSecret, Logger: slog.New(slog.NewTextHandler(log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	c := client(s)
	for _, key := range []string{"one", "two"} {
		if _, err := c.PutObject(t.Context(), &s3.PutObjectInput{
			Bucket: aws.String(testBucket), Key: &key, Body: strings.NewReader("v"),
			ServerSideEncryption: types.ServerSideEncryptionAes256,
		}); err != nil {
			t.Fatal(err)
		}
		if b, out, err := get(t.Context(), c, key); err != nil || string(b) != "v" || out.ServerSideEncryption != "" || out.SSEKMSKeyId != nil {
			t.Errorf("read back: %q, %+v, %v", b, out, err)
		}
	}
	if said, err := os.ReadFile(log.Name()); err != nil || strings.Count(string(said), "encryption was requested") != 1 {
		t.Errorf("logged: %s, %v", said, err)
	}
	_, err = c.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: aws.String(testBucket), Key: aws.String("kms"), Body: strings.NewReader("v"),
		ServerSideEncryption: types.ServerSideEncryptionAwsKms, SSEKMSKeyId: aws.String("key-1"),
	})
	if code(err) != "NotImplemented" || !strings.Contains(err.Error(), "use --encryption-key") {
		t.Errorf("with a key of KMS: %v", err)
	}
	_, err = c.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: aws.String(testBucket), Key: aws.String("own"), Body: strings.NewReader("v"),
		SSECustomerAlgorithm: aws.String("AES256"), SSECustomerKey: aws.String("a2V5"),
	})
	if code(err) != "NotImplemented" {
		t.Errorf("with the client's own key: %v", err)
	}
}

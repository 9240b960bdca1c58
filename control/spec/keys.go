package spec

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const (
	keyFilePrefix   = "file:"
	maxKeyName      = 2048
	maxCAGeneration = 1 << 30
)

var keyARNForm = regexp.MustCompile(`^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[A-Za-z0-9-]+$`)

// CheckKMSKey judges the form of a cluster's KMSKeyARN. An alias is refused: it can be
// pointed at another key, which does not open what this one has wrapped.
func CheckKMSKey(key string) error {
	file, isFile := strings.CutPrefix(key, keyFilePrefix)
	switch {
	case len(key) > maxKeyName:
		return fmt.Errorf("must not exceed %d bytes, but has %d", maxKeyName, len(key))
	case isFile && (!path.IsAbs(file) || strings.ContainsAny(file, `,"`) || !printable.Is(file)):
		return fmt.Errorf("must have an absolute path without commas or quotes after file:, not %q", key)
	case !isFile && !keyARNForm.MatchString(key):
		return fmt.Errorf("must be the ARN of a key (arn:aws:kms:REGION:ACCOUNT:key/ID, no alias) or file:PATH, not %q", key)
	}
	return nil
}

// FirstKeyEncryptsSnapshots reports whether the update from was to c turns EncryptSnapshots on by default.
func (c *Cluster) FirstKeyEncryptsSnapshots(was *Cluster) bool {
	return was.KMSKeyARN == "" && c.KMSKeyARN != "" && c.DefaultsVersion >= DefaultsV2
}

// EncryptionKey is KMSKeyARN as --encryption-key takes it; "" for none.
func (c *Cluster) EncryptionKey() string {
	if c.KMSKeyARN == "" || strings.HasPrefix(c.KMSKeyARN, keyFilePrefix) {
		return c.KMSKeyARN
	}
	return "awskms:" + c.KMSKeyARN
}

func (c *Cluster) validateKeys(p *Problems) {
	if c.KMSKeyARN != "" {
		p.check("kms_key_arn", CheckKMSKey(c.KMSKeyARN))
	} else if c.EncryptSnapshots {
		p.add("encrypt_snapshots", "requires a key: set kms_key_arn")
	}
	if c.CAGeneration < 0 || c.CAGeneration > maxCAGeneration {
		p.add("ca_generation", "must be between 0 and %d, not %d", maxCAGeneration, c.CAGeneration)
	} else if c.CAGeneration > 0 && !c.TLSEnabled {
		p.add("ca_generation", "a cluster without TLS has no certificate authority to rotate")
	}
}

func (c *Cluster) checkKeyChange(p *Problems, next *Cluster) {
	if c.KMSKeyARN != "" && next.KMSKeyARN == "" {
		p.add("kms_key_arn", "cannot be removed because the log is encrypted: keep %s or specify another key", c.KMSKeyARN)
	}
	if next.CAGeneration < c.CAGeneration {
		p.add("ca_generation", "cannot decrease from %d to %d: increase it to rotate the certificate authority again", c.CAGeneration, next.CAGeneration)
	}
}

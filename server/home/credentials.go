package home

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/redoubtdb/redoubt/s3segments/cloudauth"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

const (
	credentialsFile = "aws-credentials"
	googleKeyFile   = "google-credentials"
	azureKeyFile    = "azure-credentials"

	keyIDVariable   = "AWS_ACCESS_KEY_ID"
	secretVariable  = "AWS_SECRET_ACCESS_KEY"
	sessionVariable = "AWS_SESSION_TOKEN"
	fileVariable    = "AWS_SHARED_CREDENTIALS_FILE"
)

// AccessKey is a permanent credential for the bucket.
type AccessKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
	// Service is empty for S3. On Azure, ID is the account. On Google, Secret is a service account's key in JSON.
	Service storeurl.Service `json:"service,omitempty"`
}

// NoKey returns the empty key of the store's service.
func (s Shared) NoKey() AccessKey {
	if service := storeurl.ServiceOf(s.Store); service != storeurl.S3 {
		return AccessKey{Service: service}
	}
	return AccessKey{}
}

// ParseAccessKey reads a file with a key for the store. Its errors quote nothing.
func (s Shared) ParseAccessKey(text string) (key AccessKey, err error) {
	switch key = s.NoKey(); key.Service {
	case storeurl.Google:
		key.Secret = strings.TrimSpace(text)
		key.ID, err = cloudauth.GoogleKeyID(text)
	case storeurl.Azure:
		key.ID, key.Secret, err = cloudauth.ParseAzureKey(text)
		if store, _ := storeurl.Parse(s.Store); err == nil && key.ID != store.Account {
			err = fmt.Errorf("its %s is not %s, the account of the store", cloudauth.AzureAccountVariable, store.Account)
		}
	default:
		return parseAWSKey(text)
	}
	return key, err
}

var (
	keyLine = regexp.MustCompile(`(?im)^[ \t]*(?:export[ \t]+)?(AWS_ACCESS_KEY_ID|AWS_SECRET_ACCESS_KEY|AWS_SESSION_TOKEN)[ \t]*=(.*)$`)
	// trailingComment follows white space, because a secret may contain its first character.
	trailingComment = regexp.MustCompile(`[ \t]+[#;].*`)
	// plainValue is what a credentials file can hold without quoting.
	plainValue = regexp.MustCompile(`^[^\s"'#;]\S*$`)
)

// parseAWSKey reads an environment file, or a credentials file with one profile.
func parseAWSKey(text string) (AccessKey, error) {
	values := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		m := keyLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name, value := strings.ToUpper(m[1]), strings.TrimSpace(trailingComment.ReplaceAllString(m[2], ""))
		unclosed := strings.IndexAny(value, `"'`) == 0 && !strings.HasSuffix(value[1:], value[:1])
		switch value = strings.Trim(value, `"'`); {
		case values[name] != "":
			return AccessKey{}, fmt.Errorf("it sets %s twice, again on line %d", name, i+1)
		case value == "":
		case name == sessionVariable:
			return AccessKey{}, fmt.Errorf("it has a session token on line %d, so the keys would expire", i+1)
		case unclosed:
			return AccessKey{}, fmt.Errorf("the value of %s on line %d lacks its closing quote", name, i+1)
		case !plainValue.MatchString(value):
			return AccessKey{}, fmt.Errorf("the value of %s on line %d begins like a comment, or contains a space", name, i+1)
		}
		values[name] = value
	}
	for _, name := range []string{keyIDVariable, secretVariable} {
		if values[name] == "" {
			return AccessKey{}, fmt.Errorf("it has no value for %s: it must have the lines %s=ID and %s=SECRET", name, keyIDVariable, secretVariable)
		}
	}
	return AccessKey{}.in(values), nil
}

func (k AccessKey) variables() variables { return serviceVariables[cmp.Or(k.Service, storeurl.S3)] }

// in returns the key for the same service in env.
func (k AccessKey) in(env map[string]string) AccessKey {
	if k.ID, k.Secret = env[k.variables().id], env[k.variables().secret]; k.Service == storeurl.Google {
		k.ID, _ = cloudauth.GoogleKeyID(k.Secret) // other credentials are no usable key
	}
	return k
}

func (k AccessKey) usable() bool {
	return plainValue.MatchString(k.ID) && (k.Service == storeurl.Google || plainValue.MatchString(k.Secret))
}

// env returns the key as variables.
func (k AccessKey) env() map[string]string {
	env := map[string]string{k.variables().id: k.ID, k.variables().secret: k.Secret}
	delete(env, "")
	return env
}

func (k AccessKey) saveIn(env map[string]string) {
	for name, value := range k.env() {
		if env[name] = value; k.ID == "" {
			delete(env, name)
		}
	}
}

// SharedKey returns the access key that a revision has set, if any.
func (a Amendments) SharedKey() (AccessKey, bool) {
	if a.AccessKey == nil {
		return AccessKey{}, false
	}
	return *a.AccessKey, a.AccessKey.usable()
}

// SavedKey returns the access key that this machine has saved for the store: that of its setup, or a later SharedKey.
func (s Secrets) SavedKey(shared Shared) (AccessKey, bool) {
	key := shared.NoKey().in(s.Env)
	return key, key.usable()
}

// UseSharedKey replaces the credentials in this process's environment with the SharedKey.
func (a Amendments) UseSharedKey() (err error) {
	key, shared := a.SharedKey()
	if !shared {
		return nil
	}
	if key.Service == "" {
		err = os.Unsetenv(sessionVariable)
	}
	for name, value := range key.env() {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// CredentialsFile gives a server's processes their access key. They reload a file, but would keep a variable until
// they exit. It is nil on a machine with other credentials, such as a role.
type CredentialsFile struct {
	dir      Dir
	kind     AccessKey // see Shared.NoKey
	profile  string
	original string // the file that it hides, whose other profiles it repeats
}

// UseCredentialsFile moves a permanent access key from the environment of this process to a file.
func (d Dir) UseCredentialsFile(s Shared) (*CredentialsFile, error) {
	v := s.NoKey().variables()
	key := s.NoKey().in(v.use(nil))
	// The SDK prefers a web identity to a file.
	if !key.usable() || key.Service == "" && os.Getenv(sessionVariable)+os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return nil, nil
	}
	f := &CredentialsFile{d, s.NoKey(), cmp.Or(os.Getenv("AWS_PROFILE"), "default"), cmp.Or(os.Getenv(fileVariable), awsconfig.DefaultSharedCredentialsFilename())}
	if err := f.write(key); err != nil {
		return nil, err
	}
	err := os.Setenv(v.file, d.Path(v.fileName))
	for name := range key.env() {
		err = errors.Join(err, os.Unsetenv(name))
	}
	return f, err
}

// source describes where processes get their credentials. It changes if they must restart for those of the secrets.
func (f *CredentialsFile) source(s Secrets) string {
	if f != nil && f.kind.in(s.Env).usable() {
		return credentialsFile
	}
	key, _ := s.SharedKey()
	return key.ID + key.Secret
}

// Update writes the secrets' access key. Without one, running processes keep the last.
func (f *CredentialsFile) Update(s Secrets) error {
	if f == nil || !f.kind.in(s.Env).usable() {
		return nil
	}
	return f.write(f.kind.in(s.Env))
}

func (f *CredentialsFile) write(key AccessKey) error {
	return f.dir.writeChanged(key.variables().fileName, f.format(key))
}

func (f *CredentialsFile) format(key AccessKey) []byte {
	switch key.Service {
	case storeurl.Google:
		return []byte(key.Secret)
	case storeurl.Azure:
		return []byte(cloudauth.FormatAzureKey(key.ID, key.Secret))
	}
	text := fmt.Appendf(nil, "[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n", f.profile, key.ID, key.Secret)
	original, _ := os.ReadFile(f.original) // the SDK also does without
	other := false
	for line := range strings.Lines(string(original)) {
		if header, isHeader := strings.CutPrefix(strings.TrimSpace(line), "["); isHeader {
			name, _, _ := strings.Cut(header, "]")
			other = strings.TrimSpace(name) != f.profile
		}
		if other {
			text = append(text, line...)
		}
	}
	return text
}

package home

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
)

const (
	credentialsFile = "aws-credentials"

	keyIDVariable   = "AWS_ACCESS_KEY_ID"
	secretVariable  = "AWS_SECRET_ACCESS_KEY"
	sessionVariable = "AWS_SESSION_TOKEN"
	fileVariable    = "AWS_SHARED_CREDENTIALS_FILE"
)

// AccessKey is a permanent credential for the bucket.
type AccessKey struct {
	ID     string `json:"id"`
	Secret string `json:"secret"`
}

var (
	keyLine = regexp.MustCompile(`(?im)^[ \t]*(?:export[ \t]+)?(AWS_ACCESS_KEY_ID|AWS_SECRET_ACCESS_KEY|AWS_SESSION_TOKEN)[ \t]*=(.*)$`)
	// trailingComment follows white space, because a secret may contain its first character.
	trailingComment = regexp.MustCompile(`[ \t]+[#;].*`)
	// plainValue is what a credentials file can hold without quoting.
	plainValue = regexp.MustCompile(`^[^\s"'#;]\S*$`)
)

// ParseAccessKey reads an environment file, or a credentials file with one profile. Its errors quote nothing.
func ParseAccessKey(text string) (AccessKey, error) {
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
	return keyIn(values), nil
}

func keyIn(env map[string]string) AccessKey {
	return AccessKey{env[keyIDVariable], env[secretVariable]}
}

func (k AccessKey) usable() bool {
	return plainValue.MatchString(k.ID) && plainValue.MatchString(k.Secret)
}

func (k AccessKey) saveIn(env map[string]string) {
	if env[keyIDVariable], env[secretVariable] = k.ID, k.Secret; k.ID == "" {
		delete(env, keyIDVariable)
		delete(env, secretVariable)
	}
}

// SharedKey returns the access key that a revision has set, if any.
func (a Amendments) SharedKey() (AccessKey, bool) {
	if a.AccessKey == nil {
		return AccessKey{}, false
	}
	return *a.AccessKey, a.AccessKey.usable()
}

// UseSharedKey replaces the credentials in this process's environment with the SharedKey.
func (a Amendments) UseSharedKey() error {
	key, shared := a.SharedKey()
	if !shared {
		return nil
	}
	return errors.Join(os.Setenv(keyIDVariable, key.ID), os.Setenv(secretVariable, key.Secret), os.Unsetenv(sessionVariable))
}

// CredentialsFile gives a server's processes their access key. They reload a file, but would keep a variable until
// they exit. It is nil on a machine with other credentials, such as a role.
type CredentialsFile struct {
	dir      Dir
	profile  string
	original string // the file that it hides, whose other profiles it repeats
}

// UseCredentialsFile moves a permanent access key from the environment of this process to a file.
func (d Dir) UseCredentialsFile() (*CredentialsFile, error) {
	key := AccessKey{os.Getenv(keyIDVariable), os.Getenv(secretVariable)}
	// The SDK prefers a web identity to a file.
	if !key.usable() || os.Getenv(sessionVariable) != "" || os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		return nil, nil
	}
	f := &CredentialsFile{d, cmp.Or(os.Getenv("AWS_PROFILE"), "default"), cmp.Or(os.Getenv(fileVariable), awsconfig.DefaultSharedCredentialsFilename())}
	if err := f.write(key); err != nil {
		return nil, err
	}
	return f, errors.Join(os.Setenv(fileVariable, d.Path(credentialsFile)), os.Unsetenv(keyIDVariable), os.Unsetenv(secretVariable))
}

// source describes where processes get their credentials. It changes if they must restart for those of the secrets.
func (f *CredentialsFile) source(s Secrets) string {
	if f != nil && keyIn(s.Env).usable() {
		return credentialsFile
	}
	key, _ := s.SharedKey()
	return key.ID + key.Secret
}

// Update writes the secrets' access key. Without one, running processes keep the last.
func (f *CredentialsFile) Update(s Secrets) error {
	if f == nil || !keyIn(s.Env).usable() {
		return nil
	}
	return f.write(keyIn(s.Env))
}

func (f *CredentialsFile) write(key AccessKey) error {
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
	return f.dir.writeChanged(credentialsFile, text)
}

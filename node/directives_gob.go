package node

import (
	"bytes"
	"encoding/gob"
)

// sentDirectives is the form in which Directives reach a child process.
type sentDirectives struct {
	Lines           [][]string // a name and its arguments
	Users, Disabled []string
}

// GobEncode implements gob.GobEncoder.
func (d *Directives) GobEncode() ([]byte, error) {
	sent := sentDirectives{Users: d.users, Disabled: d.disabled}
	for _, line := range d.all {
		sent.Lines = append(sent.Lines, append([]string{line.name}, line.args...))
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(sent)
	return b.Bytes(), err
}

// GobDecode implements gob.GobDecoder.
func (d *Directives) GobDecode(b []byte) error {
	var sent sentDirectives
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&sent); err != nil {
		return err
	}
	*d = Directives{users: sent.Users, disabled: sent.Disabled}
	for _, line := range sent.Lines {
		if len(line) > 0 {
			d.all = append(d.all, directive{line[0], line[1:]})
		}
	}
	return nil
}

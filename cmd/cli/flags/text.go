package flags

import "github.com/spf13/cobra"

// FillFromText sets flags from the content of a generated YAML file. Its errors name the key, but no line.
func (s *Sources) FillFromText(cmd *cobra.Command, text []byte) error {
	settings, err := parseConfig(text)
	for _, v := range settings {
		if err := s.fromFile(cmd, v); err != nil {
			return err
		}
	}
	return err
}

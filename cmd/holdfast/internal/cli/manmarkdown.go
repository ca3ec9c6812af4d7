package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// toMarkdown converts the help of c and its subcommands. Help is plain text, but cobra's generator
// reads it as Markdown, and would drop <NAME> as HTML and join the lines of tables.
func toMarkdown(c *cobra.Command) {
	c.DisableAutoGenTag = true
	c.InitDefaultHelpFlag()
	c.Short, c.Long = escapeMarkdown(c.Short), paragraphs(c.Long)
	// As a block quote, the description is indented below the flag.
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { f.Usage = "\n> " + escapeMarkdown(f.Usage) })
	for _, sub := range c.Commands() {
		toMarkdown(sub)
	}
}

// paragraphs escapes text, and preserves the layout of paragraphs that have indented lines.
func paragraphs(text string) string {
	parts := strings.Split(text, "\n\n")
	for i, part := range parts {
		if strings.Contains("\n"+part, "\n ") || strings.Contains("\n"+part, "\n\t") {
			parts[i] = "```\n" + part + "\n```"
		} else {
			parts[i] = escapeMarkdown(strings.ReplaceAll(part, "\n", " "))
		}
	}
	return strings.Join(parts, "\n\n")
}

var markup = strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, ">", `\>`, "[", `\[`, "]", `\]`)

// escapeMarkdown protects the characters that Markdown interprets, except in `code`, which
// becomes bold.
func escapeMarkdown(text string) string {
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = markup.Replace(parts[i])
	}
	return strings.Join(parts, "`")
}

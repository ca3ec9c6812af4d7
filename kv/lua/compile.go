package lua

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	glua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// The compiler does not check that these fit into the fields of its instructions.
const (
	maxInstructions = 1<<17 - 1
	maxUpvalues     = 255
)

// syntaxError is an error in the source. The stages of compile panic with it.
type syntaxError struct {
	line    int
	message string
}

// compile compiles a chunk, and estimates the size of the result.
func compile(source, name string) (proto *glua.FunctionProto, size int, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case syntaxError:
			err = fmt.Errorf("%s:%d: %s", name, r.line, r.message)
		default:
			err = fmt.Errorf("%s: the compiler failed: %v", name, r)
		}
	}()
	proto, err = glua.Compile(rewrite(parseChunk(source)), name)
	if e, ok := errors.AsType[*glua.CompileError](err); ok {
		panic(syntaxError{max(e.Line, 1), e.Message})
	} else if err != nil {
		return nil, 0, err
	}
	return proto, finish(proto), nil
}

func parseChunk(source string) []ast.Stmt {
	source = respell(source)
	countTokens(source)
	chunk, err := parse.Parse(strings.NewReader(source), "")
	if err != nil {
		panic(describeParseError(err, source))
	}
	return chunk
}

// countTokens enforces MaxTokens before the parser spends memory on the source. It leaves all other
// errors to the parser.
func countTokens(source string) {
	if len(source) <= MaxTokens {
		return
	}
	scanner, lexer := parse.NewScanner(strings.NewReader(source), ""), &parse.Lexer{}
	for range MaxTokens + 1 {
		if token, err := scanner.Scan(lexer); err != nil || token.Type == parse.EOF {
			return
		}
	}
	panic(syntaxError{max(scanner.Pos.Line, 1), fmt.Sprintf("the script has more than %d tokens", MaxTokens)})
}

// parserMessages translates the parser's most common messages into Lua's.
var parserMessages = map[string]string{
	"syntax error":                  "unexpected symbol",
	"Invalid token":                 "unexpected symbol",
	"parse error":                   "'=' expected",
	"unterminated string":           "unfinished string",
	"unterminated multiline string": "unfinished long string",
	"invalid multiline comment":     "unfinished long comment",
	"illegal hexadecimal number":    "malformed number",
}

func describeParseError(err error, source string) syntaxError {
	e, ok := errors.AsType[*parse.Error](err)
	if !ok {
		return syntaxError{1, err.Error()}
	}
	line, token, message := e.Pos.Line, realName(e.Token), e.Message
	if line == parse.EOF {
		line, token = 1+strings.Count(source, "\n"), "<eof>"
	}
	if translated, ok := parserMessages[message]; ok {
		message = translated
	}
	return syntaxError{line, fmt.Sprintf("%s near '%.80s'", message, token)}
}

// finish checks a compiled function and those in it, releases their spare capacity, and returns
// their size.
func finish(p *glua.FunctionProto) int {
	if len(p.Code) > maxInstructions || len(p.DbgUpvalues) > maxUpvalues {
		panic(syntaxError{max(p.LineDefined, 1), "function is too long or has too many upvalues"})
	}
	p.Code, p.DbgSourcePositions = slices.Clone(p.Code), slices.Clone(p.DbgSourcePositions)
	p.DbgCalls, p.DbgLocals = nil, nil
	size := 2048 + 16*len(p.Code) + 80*len(p.Constants)
	for _, constant := range p.Constants {
		if s, ok := constant.(str); ok {
			size += len(s)
		}
	}
	for _, name := range p.DbgUpvalues {
		size += 2*stringCost + len(name)
	}
	for _, inner := range p.FunctionPrototypes {
		size += finish(inner)
	}
	return size
}

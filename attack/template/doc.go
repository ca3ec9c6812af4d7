// Package template expands the placeholders in the commands and files of an attack.
//
//	{id} {dir} {nodes} {here}    the node's ID and data directory, the number of nodes, and the
//	                             directory of the test
//	{P} {P.host} {P.port}        where others reach the node's port named P; also {P.public}
//	{P.listen}                   where the node listens; also {P.listen.host} and {P.listen.port}
//	{each "text"}                the text for each node, joined by commas
//	{others "text" " "}          the text for each other node; a second string is the separator
//	{on 1 "text"}                the text for node 1
//	{first "text"} {rest "text"} the text if this is node 1, or if it is not
//	{once "text"} {again "text"} the text at the node's very first start, or at each later start
//
// # Invariants
//
//	TEMPLATE-1  Braces that do not have one of these forms stay as they are, and so does ${name}.
//	            {{name}} is the text {name}. Any other name in braces is an error.
//	TEMPLATE-2  In a shell command, a value stays one word and is never interpreted, whether its
//	            placeholder is bare, inside single or double quotes, or inside $(…). Backquotes,
//	            here-documents and a case statement inside $(…) are not understood.
//	TEMPLATE-3  The size of an expansion is bounded.
package template

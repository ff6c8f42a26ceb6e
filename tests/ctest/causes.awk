# SPDX-License-Identifier: MPL-2.0
# Prints the few lines that state why each test in CTest's logs has failed.
#
# usage: awk -f causes.awk LOG...

function keep(line) {
    sub(/^ +/, "", line)
    if (!(line in kept) && lines++ < 16) causes = causes "\n    " substr(line, 1, 200)
    kept[line]
}

/^[0-9]+\/[0-9]+ Test: / { name = $3; causes = ""; lines = 0; following = 0; split("", kept) }

following > 0 { following--; keep($0); next }

# unittest: the test, the last place of its traceback, and the exception
/^(FAIL|ERROR): / { keep($1 " " $2) }
/^  File ".*_(test|soak)\.py"|^  File ".*scenarios\.py"/ { place = $0 }
/^[A-Za-z_.]*(Error|Exception|NoAnswer|Expired|StopIteration)(:|$)/ { keep(place); keep($0) }

# sanitizers: the finding, and the top of the stack of each access
/^(SUMMARY|WARNING): [A-Za-z]+Sanitizer|ERROR: [A-Za-z]+Sanitizer|: runtime error: / { keep($0) }
/^ *(Previous )?([Aa]tomic )?([Rr]ead|[Ww]rite|READ|WRITE) of size / { keep($0); following = 3 }

# GoogleTest and bats
/:[0-9]+: Failure$|^not ok / { keep($0); following = 3 }

/^Test Failed\.$/ { print name " has failed:" causes }

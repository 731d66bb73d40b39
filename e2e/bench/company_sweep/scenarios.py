"""Groups the rows into scenarios. Each starts its own nodes, on untouched copies of the companies."""

from __future__ import annotations

from dataclasses import dataclass, replace

from . import company_wide, reads, writes
from .company import ADMIN, LARGE_SCHEMAS, ORDINARY, Kind
from .rows import WHOLE_HISTORY, Row

DEFAULT_MEMORY_MIB = 1024


@dataclass(frozen=True)
class Scenario:
    name: str
    about: str
    rows: list[Row]
    kind: Kind = ORDINARY
    memory_limit_mib: int = DEFAULT_MEMORY_MIB
    # For each other team, in all companies but the one that they are compared with.
    more_temporary_values: int = 0

    def full_name(self, row: Row) -> str:
        return f"{self.name}: {row.name}"

    def narrowed(self, substrings: list[str]) -> Scenario:
        return replace(self, rows=[row for row in self.rows if any(part in self.full_name(row) for part in substrings)])


JOBS = Scenario("jobs", "The jobs of one team, and the reads of a root admin", reads.ROWS + writes.ROWS)
TEMPORARY = Scenario(
    "temporary",
    "The same while each other team of the larger company has ten temporary values: 100 times as many at tenfold size",
    [row for row in JOBS.rows if row.user != ADMIN and row.grows != WHOLE_HISTORY],
    more_temporary_values=9,
)
ROOT = Scenario("root", "Changes that many namespaces inherit", company_wide.ROOT_ROWS)
NODE = Scenario("node", "Starts and maintenance", company_wide.NODE_ROWS)
SCHEMAS = Scenario(
    "large-schemas",
    "Each service has a schema of 28 KB, and the memory limit is 512 MiB",
    company_wide.LARGE_SCHEMA_ROWS,
    kind=LARGE_SCHEMAS,
    memory_limit_mib=512,
)
SCENARIOS = [JOBS, TEMPORARY, ROOT, NODE, SCHEMAS]


@dataclass(frozen=True)
class Headline:
    """Shows the worst row whose name starts with `row` or, without one, the worst job that must not grow."""

    title: str
    scenario: Scenario
    row: str | None = None

    def covers(self, scenario: Scenario, row: Row) -> bool:
        return scenario.name == self.scenario.name and (row.name.startswith(self.row) if self.row else not row.grows)


HEADLINES = [
    Headline("Any job of one team", JOBS),
    Headline("The same, with 100 times the temporary values elsewhere", TEMPORARY),
    Headline("All services read again after a root change", ROOT, company_wide.READ_ALL),
    Headline(
        "First read after another team's change of a 28 KB schema, with 512 MiB",
        SCHEMAS,
        f"first read of {company_wide.AFTER_OTHER_SCHEMA}",
    ),
    Headline("First read after a start, once the node says it is ready", NODE, company_wide.READ_AFTER_START),
    Headline("Another team's write, during a root publish of 30 keys", ROOT, company_wide.WRITE_MEANWHILE),
]

// Prints the lines that the summary of e2e/suites/test-steps collects: one for each failure, and totals in Cargo's format.
import { basename } from "node:path";
import { stripVTControlCharacters } from "node:util";

import type { FullResult, Reporter, TestCase, TestError, TestResult } from "@playwright/test/reporter";

const MAX_MESSAGE_LENGTH = 600;

function describe({ message, value, stack = "" }: TestError): string {
  const text = stripVTControlCharacters(message ?? value ?? "").replace(/\s+/g, " ");
  const callers = stack.match(/[\w.-]+\.ts:\d+/g) ?? [];
  return `${text.slice(0, MAX_MESSAGE_LENGTH)} [${callers.join(" < ")}]`;
}

export default class SummaryReporter implements Reporter {
  private passed = 0;
  private readonly failures: string[] = [];

  onTestEnd({ location, title }: TestCase, { status, errors }: TestResult): void {
    if (status === "passed") this.passed++;
    else if (status !== "skipped") {
      // After a timeout, the second error says what the test was waiting for.
      this.failures.push(`${basename(location.file)} › ${title}: ${errors.slice(0, 2).map(describe).join("; ")}`);
    }
  }

  onError(error: TestError): void {
    this.failures.push(`outside any test: ${describe(error)}`);
  }

  onEnd({ status }: FullResult): void {
    for (const failure of this.failures) console.log(`console test FAILED: ${failure}`);
    const verdict = status === "passed" ? "ok" : "FAILED";
    console.log(`test result: ${verdict}. ${this.passed} passed; ${this.failures.length} failed`);
  }
}

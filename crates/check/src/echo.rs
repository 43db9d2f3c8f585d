//! Checks that an echo service returns each request unchanged. Operations that failed or have an unknown outcome are ignored.
//! Each operation costs one budget step.

use crate::budget::{Budget, Exhausted};
use crate::history::{Answer, Call, History};
use crate::verdict::{Judgement, Verdict};

/// Checks that every answer equals the value that the client sent. Reports the fact `acknowledged` (the number of answers), or
/// for a violation `operations` (the first operation with a wrong answer).
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    check_answers(history, budget).unwrap_or_else(Judgement::from)
}

fn check_answers(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let mut acknowledged_count = 0;
    for operation in &history.operations {
        budget.spend(1)?;
        let (Call::Echo(sent), Some(Answer::Value(returned))) = (&operation.call, operation.answer()) else { continue };
        if sent != returned {
            let [sent, returned] = [sent, returned].map(|value| history.names.describe(*value));
            let evidence = format!("operation {} ({}) sent {sent} and got {returned}", operation.id, operation.process_name());
            return Ok(Judgement::violation(evidence, &[operation.id]));
        }
        acknowledged_count += 1;
    }
    Ok(Judgement::from(Verdict::Ok).with_fact("acknowledged", acknowledged_count))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{assert_verdict, read_history, unlimited_budget};

    fn check(answers: &[(&str, &str)], expected: &str) {
        let mut text = "{\"history\":\"quorate/1\",\"model\":\"echo\",\"init\":null}\n".to_string();
        for ((status, result), id) in answers.iter().zip(0..) {
            let end = if *status == "unknown" { "null".to_string() } else { id.to_string() };
            text += &format!(
                "{{\"id\":{id},\"process\":{id},\"op\":\"echo\",\"value\":\"hi\",\"result\":{result},\"status\":\"{status}\",\
                 \"invoke\":{id},\"return\":{end}}}\n"
            );
        }
        assert_verdict(&judge(&read_history(&text), &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn wrong_answers_are_found() {
        check(&[("ok", "\"hi\""), ("fail", "null"), ("unknown", "null")], "ok");
        check(&[("ok", "\"hi\""), ("ok", "\"ho\"")], "violation: operation 1 (process 1) sent hi and got ho");
        check(&[("ok", "null")], "violation: operation 0 (process 0) sent hi and got nothing");
    }
}

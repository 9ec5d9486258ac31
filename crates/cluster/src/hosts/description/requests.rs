//! Attributes the faults of a run to the entries of `faults` and `schedule` that ask for them.

use anachron_environment::Fault;
use anachron_experiment::{Miss, Request};

use super::fault_settings::FaultType;
use super::file::ClusterFile;
use super::plan::{Plan, PlannedFault, first_alternative};
use crate::hosts::Effect;

impl ClusterFile {
    /// Returns a request for each entry of `schedule` and `faults`. `misses` has the result of each fault of `plan`.
    pub(crate) fn requests(&self, plan: &Plan, misses: &[Option<Miss>]) -> Vec<Request> {
        let instances = |is_instance: &dyn Fn(&PlannedFault) -> bool| -> Vec<Option<Miss>> {
            plan.faults
                .iter()
                .zip(misses)
                .filter(|(fault, _)| is_instance(fault))
                .map(|(_, &miss)| miss)
                .collect()
        };
        let mut requests = Vec::new();
        for entry in &self.faults.schedule {
            let at =
                Some(entry.scheduled.at).filter(|_| !matches!(entry.scheduled.fault, Fault::AtRandom { .. }));
            let mut instances = instances(&|PlannedFault { scheduled, effect }| {
                (&scheduled.label, effect) == (&entry.scheduled.label, &entry.effect)
                    && at.is_none_or(|at| at == scheduled.at)
            });
            // A plan omits the faults that would start after `duration`.
            instances.extend(instances.is_empty().then_some(Some(Miss::AfterEnd)));
            let name = entry.label(&plan.scenario.cluster.nodes);
            requests.push(Request { name, at_ns: at.map(|at| at.0), instances, allowed: None });
        }
        for name in &self.faults.listed {
            let types =
                FaultType::ALL.iter().find(|(other, _)| other == name).map_or(&[][..], |(_, types)| types);
            let instances = instances(&|fault| {
                matches!(&fault.effect, Some(Effect::Action { name: action, .. }) if action == name)
                    || types.iter().any(|&fault_type| fault.has_type(fault_type))
            });
            requests.push(Request { name: name.clone(), instances, ..Request::default() });
        }
        requests
    }
}

impl PlannedFault {
    fn has_type(&self, fault_type: FaultType) -> bool {
        let fault = first_alternative(&self.scheduled.fault);
        match (fault_type, &self.effect) {
            (FaultType::Leader, _) => matches!(self.scheduled.fault, Fault::AtLeader(_)),
            (FaultType::Stop, Some(Effect::Stop)) | (FaultType::Stall, Some(Effect::Stall(_))) => true,
            (FaultType::Corruption(wanted), Some(Effect::Corrupt { damage, .. })) => wanted == *damage,
            (_, None | Some(Effect::AimedCrash { .. })) => match fault_type {
                FaultType::Kill => fault.parts().iter().any(|part| matches!(part, Fault::Kill { .. })),
                FaultType::PowerLoss => fault.parts().iter().any(|part| matches!(part, Fault::Crash { .. })),
                FaultType::DiskFull => {
                    fault.parts().iter().any(|part| matches!(part, Fault::DiskFull { .. }))
                }
                FaultType::Other(kind) => kind.matches(fault),
                _ => false,
            },
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_listed_name_gets_every_fault_that_it_generates() {
        for (name, _) in FaultType::ALL.into_iter().filter(|(name, _)| *name != "leader") {
            let text = format!(
                "faults = ['{name}']\nbackground = []\n[servers.s]\ncount = 3\nrun = ''\n[clients]\nrun = ''"
            );
            let file = ClusterFile::parse(&text, Path::new("/")).unwrap();
            for plan in (0..10).map(|seed| file.plan(seed)) {
                let results = vec![None; plan.faults.len()];
                assert_eq!(file.requests(&plan, &results)[0].instances, results, "{name}: {:?}", plan.faults);
                assert!(
                    plan.faults.iter().any(|fault| !matches!(fault.effect, Some(Effect::AimedCrash { .. }))),
                    "{name}"
                );
            }
        }
    }
}
